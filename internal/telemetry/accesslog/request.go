package accesslog

import (
	"encoding/hex"
	"strconv"
	"strings"
	"time"
)

const maxRequestID = 128

// appendJSONRequest appends the keys of an HTTP request. ServiceURL has no scheme (RFC 3986, section 4.2) unless
// OriginScheme is known, because Scheme is the client's.
func appendJSONRequest(dst []byte, r *Record) []byte {
	if r.Backend.IsValid() {
		dst = append(dst, `,"ServiceURL":"`...)
		dst = appendURL(dst, r)
		dst = append(dst, `","UpstreamReused":`...)
		dst = strconv.AppendBool(dst, r.Reused)
	}
	dst = appendJSONName(dst, `,"ClientUsername":`, clip(r.User, maxClientString))
	dst = appendJSONName(dst, `,"RequestID":`, clip(r.RequestID, maxRequestID))
	dst = appendJSONHex(dst, `,"trace_id":"`, r.TraceID[:])
	dst = appendJSONHex(dst, `,"span_id":"`, r.SpanID[:])
	addr := clip(r.Host, maxHost)
	host, port := splitHost(addr)
	dst = appendJSONName(dst, `,"RequestAddr":`, addr)
	dst = appendJSONName(dst, `,"RequestHost":`, host)
	dst = appendJSONName(dst, `,"RequestPort":`, port)
	dst = appendJSONName(dst, `,"RequestMethod":`, clip(r.Method, maxToken))
	dst = appendJSONName(dst, `,"RequestPath":`, clip(r.Target, maxTarget))
	dst = appendJSONName(dst, `,"RequestProtocol":`, clip(r.Proto, maxToken))
	dst = appendJSONName(dst, `,"RequestScheme":`, clip(r.Scheme, maxToken))
	dst = appendJSONInt(dst, `,"RequestCount":`, int64(r.RequestCount))
	dst = appendJSONInt(dst, `,"RequestContentSize":`, r.RequestSize)
	dst = appendJSONStatus(dst, `,"OriginStatus":`, r.OriginStatus)
	dst = appendJSONInt(dst, `,"OriginContentSize":`, r.OriginSize)
	dst = appendJSONInt(dst, `,"OriginDuration":`, int64(phase(r.Origin)))
	dst = appendJSONStatus(dst, `,"DownstreamStatus":`, r.Status)
	if r.GRPC > 0 {
		dst = appendJSONInt(dst, `,"GRPCStatus":`, int64(r.GRPC-1))
	}
	dst = appendJSONInt(dst, `,"DownstreamContentSize":`, r.ResponseSize)
	return appendJSONInt(dst, `,"FirstByteDuration":`, int64(phase(r.FirstByte)))
}

// appendJSONHex writes an id in hexadecimal, or nothing if it is zero.
func appendJSONHex(dst []byte, key string, id []byte) []byte {
	for _, b := range id {
		if b != 0 {
			return append(hex.AppendEncode(append(dst, key...), id), '"')
		}
	}
	return dst
}

func appendJSONStatus(dst []byte, key string, status int) []byte {
	if status == 0 {
		return dst
	}
	return appendJSONInt(dst, key, int64(status))
}

// appendCommonRequest appends a request as one line in Traefik's extended Common Log Format, followed by weir's fields:
//
//	client - user [start] "method target proto" status size "referrer" "agent" count "router" "url" Nms
//	Tw/Tq/Tc/Tf/Tt state by reason detail retries
//
// Client has no port, start is whole seconds in UTC, size is the content bytes sent to the client, count is the
// request's number on its connection, url is the backend's address, and Nms is the total duration. The timers are
// milliseconds, or -1 if not reached: routing, queue, connect, response headers (from the start of the request), and
// total. "-" is an unknown value; a "-" from a client is escaped or quoted. Spaces are escaped except in referrer and
// agent, which are "-" unless Headers selects them. Without these two, the line always splits at spaces into the same
// 22 fields, which the cause of a failure follows.
//
// In Traefik's dialect, the line ends after Nms, or after the agent if it is generic.
func (s *settings) appendCommonRequest(dst []byte, r *Record) []byte {
	f := &s.fields
	dst = s.appendCombined(dst, r)
	if s.generic {
		return append(dst, '\n')
	}
	dst = appendNumber(append(dst, ' '), int64(r.RequestCount), f.keeps("RequestCount"))
	router := f.text("RouterName", r.Router)
	dst = appendWord(append(dst, ` "`...), router)
	if s.traefik {
		dst = append(dst, ProviderSuffix(router)...)
	}
	dst = append(dst, `" "`...)
	switch {
	case !r.Backend.IsValid() || !f.keeps("ServiceURL"):
		dst = append(dst, '-')
	case s.traefik:
		dst = appendServerURL(dst, r)
	default:
		dst = appendURL(dst, r)
	}
	dst = append(dst, `" `...)
	if f.keeps("Duration") {
		dst = append(appendMillis(dst, r.Total), "ms"...)
	} else {
		dst = append(dst, "0ms"...)
	}
	if s.traefik {
		return append(dst, '\n')
	}
	return appendCommonEnd(dst, r)
}

// appendCombined appends the fields of the Combined Log Format, from the client to the agent. If StartUTC is dropped,
// the start is in local time.
func (s *settings) appendCombined(dst []byte, r *Record) []byte {
	f := &s.fields
	switch {
	case !r.Client.IsValid() || !f.keeps("ClientHost"):
		dst = append(dst, '-')
	case s.traefik && r.ForwardedFor != "":
		dst = appendHops(dst, r.ForwardedFor)
	default:
		dst = appendHost(dst, r.Client.Addr())
	}
	dst = appendField(append(dst, " - "...), f.text("ClientUsername", clip(r.User, maxClientString)))
	start, proto := r.Start.UTC(), clip(r.Proto, maxToken)
	if !f.keeps("StartUTC") {
		start = start.Local()
	}
	if s.traefik {
		proto = traefikProto(proto)
	}
	dst = start.AppendFormat(append(dst, ' '), "[02/Jan/2006:15:04:05 -0700]")
	dst = appendWord(append(dst, ` "`...), f.text("RequestMethod", clip(r.Method, maxToken)))
	dst = appendWord(append(dst, ' '), f.text("RequestPath", clip(r.Target, maxTarget)))
	dst = appendWord(append(dst, ' '), f.text("RequestProtocol", proto))
	dst = appendNumber(append(dst, `" `...), int64(r.Status), r.Status != 0 && f.keeps("DownstreamStatus"))
	dst = appendNumber(append(dst, ' '), r.ResponseSize, f.keeps("DownstreamContentSize"))
	dst = appendRequestHeader(append(dst, ' '), r.Headers, "Referer")
	return appendRequestHeader(append(dst, ' '), r.Headers, "User-Agent")
}

// appendNumber appends n, or "-" if it is not known.
func appendNumber(dst []byte, n int64, known bool) []byte {
	if !known {
		return append(dst, '-')
	}
	return strconv.AppendInt(dst, n, 10)
}

// appendCommonEnd appends the fields that are not in Traefik's format.
func appendCommonEnd(dst []byte, r *Record) []byte {
	for i, d := range [...]time.Duration{r.Route, r.Queue, r.Connect, r.FirstByte, r.Total} {
		dst = append(dst, " ////"[i])
		dst = appendMillis(dst, d)
	}
	who, where := r.Termination()
	dst = append(dst, ' ', who, where, ' ')
	dst = append(dst, r.By.String()...)
	dst = append(dst, ' ')
	dst = append(dst, r.Reason.String()...)
	dst = append(dst, ' ')
	dst = appendField(dst, clip(r.Detail, maxClientString))
	dst = append(dst, ' ')
	dst = strconv.AppendInt(dst, int64(r.Retries), 10)
	return endCommonLine(dst, r)
}

// appendWord writes s without spaces, between quotes that the caller writes.
func appendWord(dst []byte, s string) []byte {
	switch s {
	case "":
		return append(dst, '-')
	case "-":
		return appendHex(dst, '-')
	}
	return appendEscaped(dst, s)
}

// appendURL writes http://192.0.2.1:80, //192.0.2.1:80 without a scheme, or a Unix address. r.Backend must be valid.
func appendURL(dst []byte, r *Record) []byte {
	if isUnix(r.Backend) {
		return appendAddrPort(dst, r.Backend)
	}
	if r.OriginScheme != "" {
		dst = append(append(dst, r.OriginScheme...), ':')
	}
	return appendAddrPort(append(dst, "//"...), r.Backend)
}

// splitHost splits name:port, 192.0.2.1:port or [2001:db8::1]:port, and removes the brackets. The port is empty if
// there is none or if s has another form.
func splitHost(s string) (host, port string) {
	if strings.HasPrefix(s, "[") {
		host, rest, closed := strings.Cut(s[1:], "]")
		port, hasPort := strings.CutPrefix(rest, ":")
		if !closed || (!hasPort && rest != "") {
			return s, ""
		}
		return host, port
	}
	host, port, _ = strings.Cut(s, ":")
	if strings.Contains(port, ":") {
		return s, ""
	}
	return host, port
}
