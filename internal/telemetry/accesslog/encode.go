package accesslog

import (
	"crypto/tls"
	"net/netip"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Limits in bytes for strings that a client sent.
const (
	maxClientString = 255                             // the longest DNS name, and the longest ALPN protocol
	maxHost         = maxClientString + len(":65535") // a name with a port
	maxTarget       = 2048
	maxToken        = 32 // a method or a protocol name
)

const hexDigits = "0123456789abcdef"

// AppendJSON appends r as a JSON object and a newline. It uses Traefik's keys where they exist, and omits keys without
// a value. Durations are nanoseconds, or -1 for a phase that was not reached. A request has its own keys instead of
// BytesIn and BytesOut, and a flow instead of the TLS, phase and retry keys. It allocates only to grow dst.
func AppendJSON(dst []byte, r *Record) []byte { return new(settings).appendJSON(dst, r) }

// appendJSON appends r with its headers, in the dialect and with the fields of s.
func (s *settings) appendJSON(dst []byte, r *Record) []byte {
	start := len(dst)
	switch {
	case !s.traefik:
		dst = appendMembers(dst, r, false)
	case r.Protocol == HTTP:
		dst = appendTraefikMembers(dst, r)
	default:
		dst = appendStartLocal(appendMembers(dst, r, true), r)
	}
	dst = s.fields.filter(dst, start)
	if s.traefik {
		dst = appendLogEntry(dst, r)
	} else if s.withHeaders {
		dst = append(dst, r.Headers...)
	}
	if len(dst) == start {
		return append(dst, "{}\n"...)
	}
	dst[start] = '{' // replaces the first comma
	return append(dst, '}', '\n')
}

// appendMembers appends the JSON members of weir's dialect, each with a comma before it. If qualify is set, the names
// of the router and the service end in their provider.
func appendMembers(dst []byte, r *Record, qualify bool) []byte {
	dst = append(dst, `,"StartUTC":"`...)
	dst = appendStart(dst, r.Start)
	dst = append(dst, `","Protocol":"`...)
	dst = append(dst, r.Protocol.String()...)
	dst = append(dst, '"')
	dst = appendJSONName(dst, `,"entryPointName":`, r.Entrypoint)
	dst = appendJSONClient(dst, r)
	dst = appendJSONAddr(dst, `,"LocalAddr":`, r.Local)
	appendName := appendJSONName
	if qualify {
		appendName = appendJSONQualified
	}
	dst = appendName(dst, `,"RouterName":`, r.Router)
	dst = appendName(dst, `,"ServiceName":`, r.Service)
	dst = appendJSONAddr(dst, `,"ServiceAddr":`, r.Backend)
	if r.SourcePort != 0 {
		dst = append(dst, `,"SourcePort":`...)
		dst = strconv.AppendUint(dst, uint64(r.SourcePort), 10)
	}
	switch r.Protocol {
	case UDP:
		dst = appendJSONFlow(dst, r)
	case HTTP:
		dst = appendJSONTLS(dst, r)
		dst = appendJSONRequest(dst, r)
		dst = appendJSONPhases(dst, r)
	default:
		dst = appendJSONTLS(dst, r)
		dst = appendJSONInt(dst, `,"BytesIn":`, r.In)
		dst = appendJSONInt(dst, `,"BytesOut":`, r.Out)
		dst = appendJSONPhases(dst, r)
	}
	return appendJSONEnd(dst, r)
}

// appendJSONEnd appends the members that say how r ended.
func appendJSONEnd(dst []byte, r *Record) []byte {
	who, where := r.Termination()
	dst = append(dst, `,"EndedBy":"`...)
	dst = append(dst, r.By.String()...)
	dst = append(dst, `","Reason":"`...)
	dst = append(dst, r.Reason.String()...)
	dst = append(dst, '"')
	dst = appendJSONName(dst, `,"Detail":`, clip(r.Detail, maxClientString))
	if r.Cause != "" {
		dst = appendJSONName(dst, `,"MiddlewareName":`, r.Middleware)
		dst = appendJSONName(dst, `,"Cause":`, r.Cause)
		dst = appendJSONName(dst, `,"Hint":`, r.Hint)
	}
	dst = append(dst, `,"TerminationState":"`...)
	return append(dst, who, where, '"')
}

func appendJSONTLS(dst []byte, r *Record) []byte {
	dst = appendJSONName(dst, `,"TLSMode":`, r.TLS.String())
	dst = appendJSONName(dst, `,"TLSVersion":`, VersionName(r.TLSVersion))
	dst = appendJSONName(dst, `,"TLSCipher":`, CipherName(r.TLSCipher))
	dst = appendJSONName(dst, `,"SNI":`, clip(r.ServerName, maxClientString))
	return appendJSONName(dst, `,"ALPN":`, clip(r.ALPN, maxClientString))
}

func appendJSONPhases(dst []byte, r *Record) []byte {
	dst = appendJSONInt(dst, `,"Duration":`, int64(phase(r.Total)))
	return appendJSONInt(appendJSONWaits(dst, r), `,"RetryAttempts":`, int64(r.Retries))
}

func appendJSONWaits(dst []byte, r *Record) []byte {
	dst = appendJSONInt(dst, `,"RouteDuration":`, int64(phase(r.Route)))
	dst = appendJSONInt(dst, `,"QueueDuration":`, int64(phase(r.Queue)))
	return appendJSONInt(dst, `,"ConnectDuration":`, int64(phase(r.Connect)))
}

func appendJSONClient(dst []byte, r *Record) []byte {
	if r.Client.IsValid() {
		dst = appendJSONAddr(dst, `,"ClientAddr":`, r.Client)
		dst = append(dst, `,"ClientHost":"`...)
		dst = appendHost(dst, r.Client.Addr())
		dst = append(dst, `","ClientPort":"`...)
		dst = strconv.AppendUint(dst, uint64(r.Client.Port()), 10)
		dst = append(dst, '"')
	}
	if r.Peer.IsValid() && r.Peer != r.Client {
		dst = appendJSONAddr(dst, `,"PeerAddr":`, r.Peer)
	}
	return dst
}

func appendJSONName(dst []byte, key, s string) []byte {
	if s == "" {
		return dst
	}
	dst = append(dst, key...)
	return appendJSONString(dst, s)
}

func appendJSONAddr(dst []byte, key string, a netip.AddrPort) []byte {
	if !a.IsValid() {
		return dst
	}
	dst = append(dst, key...)
	dst = append(dst, '"')
	dst = appendAddrPort(dst, a)
	return append(dst, '"')
}

func appendJSONInt(dst []byte, key string, n int64) []byte {
	dst = append(dst, key...)
	return strconv.AppendInt(dst, n, 10)
}

// AppendCommon appends r as one line for humans, and for tools that split at spaces. Requests and flows are described
// at appendCommonRequest and appendCommonFlow. The line for a connection is:
//
//	client [start] entrypoint router service/backend Tw/Tq/Tc/Tt in out state by reason retries sni alpn tls peer
//
// The four timers are milliseconds, or -1 for a phase that was not reached, and "-" is an unknown value. A field that
// is not all visible ASCII is quoted and escaped, so each field keeps its position. The line of a failure ends
// with one more field, see endCommonLine. It allocates only to grow dst.
func AppendCommon(dst []byte, r *Record) []byte { return new(settings).appendCommon(dst, r) }

// appendCommon appends r in the dialect and with the fields of s, which only affect requests.
func (s *settings) appendCommon(dst []byte, r *Record) []byte {
	switch r.Protocol {
	case UDP:
		return appendCommonFlow(dst, r)
	case HTTP:
		return s.appendCommonRequest(dst, r)
	}
	dst = appendCommonPrefix(dst, r)
	for i, d := range [...]time.Duration{r.Route, r.Queue, r.Connect, r.Total} {
		dst = append(dst, " ///"[i])
		dst = appendMillis(dst, d)
	}
	dst = appendCommonTraffic(dst, r)
	dst = append(dst, ' ')
	dst = strconv.AppendInt(dst, int64(r.Retries), 10)
	dst = append(dst, ' ')
	dst = appendField(dst, clip(r.ServerName, maxClientString))
	dst = append(dst, ' ')
	dst = appendField(dst, clip(r.ALPN, maxClientString))
	dst = append(dst, ' ')
	dst = appendTLS(dst, r)
	dst = append(dst, ' ')
	if r.Peer == r.Client {
		dst = append(dst, '-')
	} else {
		dst = appendFieldAddr(dst, r.Peer)
	}
	return endCommonLine(dst, r)
}

// endCommonLine appends the cause in quotes, if there is one, and a newline. The cause is last, so it keeps its spaces
// without moving other fields.
func endCommonLine(dst []byte, r *Record) []byte {
	if r.Cause != "" {
		dst = appendJSONString(append(dst, ' '), r.Cause)
	}
	return append(dst, '\n')
}

// appendCommonPrefix appends the first fields of connections and flows, up to the backend.
func appendCommonPrefix(dst []byte, r *Record) []byte {
	dst = appendFieldAddr(dst, r.Client)
	dst = append(dst, " ["...)
	dst = appendStart(dst, r.Start)
	dst = append(dst, "] "...)
	dst = appendField(dst, r.Entrypoint)
	dst = append(dst, ' ')
	dst = appendField(dst, r.Router)
	dst = append(dst, ' ')
	dst = appendField(dst, r.Service)
	dst = append(dst, '/')
	return appendFieldAddr(dst, r.Backend)
}

// appendCommonTraffic appends the fields of connections and flows after the timers, up to the reason.
func appendCommonTraffic(dst []byte, r *Record) []byte {
	dst = append(dst, ' ')
	dst = strconv.AppendInt(dst, r.In, 10)
	dst = append(dst, ' ')
	dst = strconv.AppendInt(dst, r.Out, 10)
	who, where := r.Termination()
	dst = append(dst, ' ', who, where, ' ')
	dst = append(dst, r.By.String()...)
	dst = append(dst, ' ')
	return append(dst, r.Reason.String()...)
}

func appendTLS(dst []byte, r *Record) []byte {
	switch r.TLS {
	case Passthrough:
		return append(dst, "passthrough"...)
	case Terminated:
		dst = append(dst, "TLS"...)
		return append(dst, VersionName(r.TLSVersion)...)
	}
	return append(dst, '-')
}

// appendStart writes t in UTC with nine decimals, so that lines sort as text.
func appendStart(dst []byte, t time.Time) []byte {
	dst = t.UTC().AppendFormat(dst, time.RFC3339) // several times faster than a layout with decimals
	point := len(dst) - len("Z")
	dst = strconv.AppendInt(dst[:point], 1e9+int64(t.Nanosecond()), 10) // the leading 1 keeps the zeros
	dst[point] = '.'
	return append(dst, 'Z')
}

// phase returns d, or -1 if the phase was not reached.
func phase(d time.Duration) time.Duration {
	return max(d, NotReached)
}

func appendMillis(dst []byte, d time.Duration) []byte {
	return strconv.AppendInt(dst, millis(d), 10)
}

// VersionName returns the name of a TLS version as in Traefik's log.
func VersionName(v uint16) string {
	switch v {
	case 0:
		return ""
	case tls.VersionTLS10:
		return "1.0"
	case tls.VersionTLS11:
		return "1.1"
	case tls.VersionTLS12:
		return "1.2"
	case tls.VersionTLS13:
		return "1.3"
	}
	return "unknown"
}

func clip(s string, limit int) string {
	return s[:min(len(s), limit)]
}

// isUnix reports whether a is the address of a Unix socket, whose zone is an absolute path.
func isUnix(a netip.AddrPort) bool { return strings.HasPrefix(a.Addr().Zone(), "/") }

// appendAddrPort writes 192.0.2.1:80, [2001:db8::1]:80 or unix:/run/app.sock. It unmaps IPv4-mapped addresses.
func appendAddrPort(dst []byte, a netip.AddrPort) []byte {
	addr := a.Addr().Unmap()
	if isUnix(a) {
		return appendZone(append(dst, "unix:"...), addr.Zone())
	}
	if addr.Is4() {
		dst = addr.AppendTo(dst)
	} else {
		dst = append(dst, '[')
		dst = appendHost(dst, addr)
		dst = append(dst, ']')
	}
	dst = append(dst, ':')
	return strconv.AppendUint(dst, uint64(a.Port()), 10)
}

// appendHost writes an address. Its zone is an interface name, which may contain any byte except a slash and a space,
// so characters that are not plain become underscores.
func appendHost(dst []byte, a netip.Addr) []byte {
	a = a.Unmap()
	dst = a.WithZone("").AppendTo(dst)
	zone := a.Zone()
	if zone == "" {
		return dst
	}
	return appendZone(append(dst, '%'), zone)
}

func appendZone(dst []byte, zone string) []byte {
	for i := range len(zone) {
		if c := zone[i]; isPlain(c) {
			dst = append(dst, c)
		} else {
			dst = append(dst, '_')
		}
	}
	return dst
}

func appendFieldAddr(dst []byte, a netip.AddrPort) []byte {
	if !a.IsValid() {
		return append(dst, '-')
	}
	return appendAddrPort(dst, a)
}

// isPlain reports whether c needs neither quoting nor escaping: visible ASCII except the double quote and backslash.
func isPlain(c byte) bool { return c > ' ' && c < 0x7f && c != '"' && c != '\\' }

// appendField writes s as one field of a common line.
func appendField(dst []byte, s string) []byte {
	switch {
	case s == "":
		return append(dst, '-')
	case s == "-" || !allPlain(s):
		return appendQuoted(dst, s)
	}
	return append(dst, s...)
}

func allPlain(s string) bool {
	for i := range len(s) {
		if !isPlain(s[i]) {
			return false
		}
	}
	return true
}

func appendQuoted(dst []byte, s string) []byte {
	dst = append(dst, '"')
	dst = appendEscaped(dst, s)
	return append(dst, '"')
}

// appendEscaped writes s for use between double quotes, with every byte that is not visible ASCII as \xNN. A space
// becomes \x20, so that a line always splits at spaces into the same fields.
func appendEscaped(dst []byte, s string) []byte {
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case isPlain(c):
			dst = append(dst, c)
		default:
			dst = appendHex(dst, c)
		}
	}
	return dst
}

func appendHex(dst []byte, c byte) []byte {
	return append(dst, '\\', 'x', hexDigits[c>>4], hexDigits[c&15])
}

// appendJSONString writes s as an ASCII-only JSON string (RFC 8259). It escapes control characters, quotes and
// non-ASCII characters, so that the log cannot send control sequences to a terminal. Invalid UTF-8 becomes U+FFFD.
func appendJSONString(dst []byte, s string) []byte {
	dst = append(dst, '"')
	if allPlain(s) {
		return append(append(dst, s...), '"')
	}
	for i := 0; i < len(s); {
		c := s[i]
		switch {
		case isPlain(c) || c == ' ':
			dst = append(dst, c)
			i++
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
			i++
		case c < utf8.RuneSelf:
			dst = appendUnicode(dst, rune(c))
			i++
		default:
			r, n := utf8.DecodeRuneInString(s[i:])
			dst = appendUnicode(dst, r)
			i += n
		}
	}
	return append(dst, '"')
}

// appendUnicode writes r as \uXXXX, or as a surrogate pair outside the basic plane.
func appendUnicode(dst []byte, r rune) []byte {
	if r > 0xffff {
		r -= 0x10000
		dst = appendUnit(dst, uint16(0xd800+(r>>10)))
		return appendUnit(dst, uint16(0xdc00+(r&0x3ff)))
	}
	return appendUnit(dst, uint16(r))
}

func appendUnit(dst []byte, u uint16) []byte {
	return append(dst, '\\', 'u', hexDigits[u>>12], hexDigits[u>>8&15], hexDigits[u>>4&15], hexDigits[u&15])
}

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
// The first 12 of the 14 fields are where they are for a connection, which has four timers and retries instead of
// moves.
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
	return endCommonLine(dst, r)
}

// flowTermination is Termination for a UDP flow. A flow with a backend is in the data phase from its first datagram. An
// idle timeout is a normal end even without responses, because UDP has no close and some protocols never respond.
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

// ciphers names all cipher suites that crypto/tls can negotiate. tls.CipherSuiteName rebuilds its lists on every call,
// which is too slow for each record. A test compares the two.
var ciphers = map[uint16]string{
	tls.TLS_AES_128_GCM_SHA256:                        "TLS_AES_128_GCM_SHA256",
	tls.TLS_AES_256_GCM_SHA384:                        "TLS_AES_256_GCM_SHA384",
	tls.TLS_CHACHA20_POLY1305_SHA256:                  "TLS_CHACHA20_POLY1305_SHA256",
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA:          "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA:          "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
	tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA:            "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
	tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA:            "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256:       "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384:       "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
	tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256:         "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384:         "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
	tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256:   "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
	tls.TLS_RSA_WITH_RC4_128_SHA:                      "TLS_RSA_WITH_RC4_128_SHA",
	tls.TLS_RSA_WITH_3DES_EDE_CBC_SHA:                 "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
	tls.TLS_RSA_WITH_AES_128_CBC_SHA:                  "TLS_RSA_WITH_AES_128_CBC_SHA",
	tls.TLS_RSA_WITH_AES_256_CBC_SHA:                  "TLS_RSA_WITH_AES_256_CBC_SHA",
	tls.TLS_RSA_WITH_AES_128_CBC_SHA256:               "TLS_RSA_WITH_AES_128_CBC_SHA256",
	tls.TLS_RSA_WITH_AES_128_GCM_SHA256:               "TLS_RSA_WITH_AES_128_GCM_SHA256",
	tls.TLS_RSA_WITH_AES_256_GCM_SHA384:               "TLS_RSA_WITH_AES_256_GCM_SHA384",
	tls.TLS_ECDHE_ECDSA_WITH_RC4_128_SHA:              "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
	tls.TLS_ECDHE_RSA_WITH_RC4_128_SHA:                "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
	tls.TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA:           "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256:       "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
	tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256:         "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
}

// CipherName returns the name of a cipher suite as in Traefik's log: its constant in crypto/tls.
func CipherName(id uint16) string {
	if id == 0 {
		return ""
	}
	if name, known := ciphers[id]; known {
		return name
	}
	return "unknown"
}
