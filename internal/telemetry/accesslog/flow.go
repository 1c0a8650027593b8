package accesslog

import "strconv"

// appendJSONFlow appends the keys of a UDP flow between the backend and the reason.
func appendJSONFlow(dst []byte, r *Record) []byte {
	dst = appendJSONInt(dst, `,"BytesIn":`, r.In)
	dst = appendJSONInt(dst, `,"BytesOut":`, r.Out)
	dst = appendJSONInt(dst, `,"DatagramsIn":`, r.DatagramsIn)
	dst = appendJSONInt(dst, `,"DatagramsOut":`, r.DatagramsOut)
	dst = appendJSONInt(dst, `,"Moves":`, int64(r.Moves))
	return appendJSONInt(dst, `,"Duration":`, int64(phase(r.Total)))
}

// appendCommonFlow appends a flow as one line:
//
//	client [start] entrypoint router service/backend Tt in out state by reason moves datagramsIn datagramsOut
//
// The first 12 of the 14 fields are where they are for a connection, which has four timers and retries instead of moves.
func appendCommonFlow(dst []byte, r *Record) []byte {
	dst = appendCommonPrefix(dst, r)
	dst = append(dst, ' ')
	dst = appendMillis(dst, r.Total)
	dst = appendCommonTraffic(dst, r)
	dst = append(dst, ' ')
	dst = strconv.AppendInt(dst, int64(r.Moves), 10)
	dst = append(dst, ' ')
	dst = strconv.AppendInt(dst, r.DatagramsIn, 10)
	dst = append(dst, ' ')
	dst = strconv.AppendInt(dst, r.DatagramsOut, 10)
	return append(dst, '\n')
}

// flowTermination is Termination for a UDP flow. A flow with a backend is in the data phase from its first datagram. An idle timeout is a normal end even without responses, because UDP has no close and some protocols never respond.
func (r *Record) flowTermination(t terminationCode) (who, phase byte) {
	switch {
	case r.Reason == IdleTimeout || t.who == '-':
		return '-', '-'
	case r.Backend.IsValid():
		return t.who, 'D'
	case t.phase != 0:
		return t.who, t.phase
	}
	return t.who, 'R'
}
