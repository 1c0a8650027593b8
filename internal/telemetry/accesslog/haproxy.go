package accesslog

import (
	"cmp"
	"strconv"
	"time"
)

// OpenConnections counts the connections that were open when a record was written. Unknown numbers are zero.
type OpenConnections struct{ Process, Entrypoint, Backend int64 }

// appendHAProxy appends a request in HAProxy's httplog format, and any other record in its tcplog format:
//
//	client [start] frontend backend/server Tw/Tc/Tt bytes state connections queues
//	client [start] frontend backend/server TR/Tw/Tc/Tr/Ta status bytes - - state connections queues "request"
func appendHAProxy(dst []byte, r *Record) []byte {
	dst = appendHAProxyNames(dst, r)
	who, where := r.Termination()
	queue := r.Queue
	if !r.Backend.IsValid() {
		queue = NotReached
	}
	if r.Protocol == HTTP {
		response := NotReached
		if r.FirstByte >= 0 {
			response = max(r.FirstByte-r.Route-r.Queue-r.Connect, 0)
		}
		dst = appendGroup(dst, millis(r.Route), millis(queue), millis(r.Connect), millis(response), millis(r.Total))
		dst = appendGroup(dst, int64(cmp.Or(r.Status, -1)))
		dst = appendGroup(dst, r.ResponseSize)
		dst = append(dst, " - - "...) // no captured cookies
		dst = append(dst, who, where, '-', '-')
	} else {
		dst = appendGroup(dst, millis(queue), millis(r.Connect), millis(r.Total))
		dst = appendGroup(dst, r.Out)
		dst = append(dst, ' ', who, where)
	}
	dst = appendGroup(dst, r.Open.Process, r.Open.Entrypoint, 0, r.Open.Backend, int64(r.Retries+r.Moves))
	dst = append(dst, " 0/0"...)
	if r.Protocol == HTTP {
		dst = appendHAProxyRequest(dst, r)
	}
	return append(dst, '\n')
}

// appendHAProxyNames appends the fields from the client to the server.
func appendHAProxyNames(dst []byte, r *Record) []byte {
	if r.Client.IsValid() {
		dst = appendHost(dst, r.Client.Addr())
	} else {
		dst = append(dst, '-')
	}
	dst = strconv.AppendUint(append(dst, ':'), uint64(r.Client.Port()), 10)
	dst = r.Start.AppendFormat(dst, " [02/Jan/2006:15:04:05.000] ")
	dst = appendHAProxyText(dst, r.Entrypoint)
	if r.TLS == Terminated {
		dst = append(dst, '~')
	}
	dst = appendHAProxyText(append(dst, ' '), cmp.Or(r.Service, r.Entrypoint))
	dst = append(dst, '/')
	switch {
	case r.BackendName != "":
		return appendHAProxyText(dst, clip(r.BackendName, maxClientString))
	case r.Backend.IsValid():
		return appendAddrPort(dst, r.Backend)
	}
	return append(dst, "<NOSRV>"...)
}

func appendHAProxyRequest(dst []byte, r *Record) []byte {
	if r.Method == "" {
		return append(dst, ` "<BADREQ>"`...)
	}
	dst = appendHAProxyText(append(dst, ` "`...), clip(r.Method, maxToken))
	dst = appendHAProxyText(append(dst, ' '), clip(r.Target, maxTarget))
	dst = appendHAProxyText(append(dst, ' '), traefikProto(clip(r.Proto, maxToken))) // both write HTTP/2.0
	return append(dst, '"')
}

// appendHAProxyText appends s, with #XX for each byte that could end a field or a line.
func appendHAProxyText(dst []byte, s string) []byte {
	const digits = "0123456789ABCDEF"
	for i := range len(s) {
		if c := s[i]; isPlain(c) && c != '#' {
			dst = append(dst, c)
		} else {
			dst = append(dst, '#', digits[c>>4], digits[c&15])
		}
	}
	return dst
}

// appendGroup appends a space, and numbers with slashes between them.
func appendGroup(dst []byte, numbers ...int64) []byte {
	separator := byte(' ')
	for _, n := range numbers {
		dst = strconv.AppendInt(append(dst, separator), n, 10)
		separator = '/'
	}
	return dst
}

// millis returns d in milliseconds, or -1 for a phase that was not reached.
func millis(d time.Duration) int64 {
	if d < 0 {
		return -1
	}
	return d.Milliseconds()
}
