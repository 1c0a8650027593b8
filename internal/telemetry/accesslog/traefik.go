package accesslog

import (
	"cmp"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/objectid"
)

// Traefik's dialect is for programs that were set up to read Traefik's access log, such as CrowdSec and fail2ban.

// isNoiseForTraefik reports whether Traefik's dialect omits a record: a connection that reached no router, such as a
// port probe or a failed handshake, or a request that weir itself has served.
func (s *settings) isNoiseForTraefik(r *Record) bool {
	if r.Protocol != HTTP {
		return r.Router == ""
	}
	return r.Internal && s.filter.OmitOwn
}

// appendTraefikMembers appends the JSON members of a request. Traefik's keys come first and in alphabetical order,
// because regular expressions for its log rely on that order.
func appendTraefikMembers(dst []byte, r *Record) []byte {
	if r.Client.IsValid() {
		dst = appendJSONAddr(dst, `,"ClientAddr":`, r.Client)
		dst = append(dst, `,"ClientHost":`...)
		if r.ForwardedFor != "" {
			dst = appendJSONString(dst, lastHops(r.ForwardedFor))
		} else {
			dst = append(appendHost(append(dst, '"'), r.Client.Addr()), '"')
		}
		dst = append(appendJSONInt(dst, `,"ClientPort":"`, int64(r.Client.Port())), '"')
	}
	origin, total := max(r.Origin, 0), max(r.Total, 0)
	addr := clip(r.Host, maxHost)
	host, port := splitHost(addr)
	dst = appendJSONName(dst, `,"ClientUsername":`, cmp.Or(clip(r.User, maxClientString), "-"))
	dst = appendJSONInt(dst, `,"DownstreamContentSize":`, r.ResponseSize)
	dst = appendJSONInt(dst, `,"DownstreamStatus":`, int64(r.Status))
	dst = appendJSONInt(dst, `,"Duration":`, int64(total))
	dst = appendJSONInt(dst, `,"OriginContentSize":`, r.OriginSize)
	dst = appendJSONInt(dst, `,"OriginDuration":`, int64(origin))
	dst = appendJSONInt(dst, `,"OriginStatus":`, int64(traefikOriginStatus(r)))
	dst = appendJSONInt(dst, `,"Overhead":`, int64(max(total-origin, 0)))
	dst = appendJSONString(append(dst, `,"RequestAddr":`...), addr)
	dst = appendJSONInt(dst, `,"RequestContentSize":`, r.RequestSize)
	dst = appendJSONInt(dst, `,"RequestCount":`, int64(r.RequestCount))
	dst = appendJSONString(append(dst, `,"RequestHost":`...), host)
	dst = appendJSONString(append(dst, `,"RequestMethod":`...), clip(r.Method, maxToken))
	dst = appendJSONString(append(dst, `,"RequestPath":`...), clip(r.Target, maxTarget))
	dst = appendJSONName(dst, `,"RequestPort":`, cmp.Or(port, "-"))
	dst = appendJSONName(dst, `,"RequestProtocol":`, traefikProto(r.Proto))
	dst = appendJSONName(dst, `,"RequestScheme":`, clip(r.Scheme, maxToken))
	dst = appendJSONInt(dst, `,"RetryAttempts":`, int64(r.Retries))
	dst = appendJSONQualified(dst, `,"RouterName":`, r.Router)
	if r.Backend.IsValid() {
		dst = append(appendServer(append(dst, `,"ServiceAddr":"`...), r), '"')
	}
	dst = appendJSONQualified(dst, `,"ServiceName":`, r.Service)
	if r.Backend.IsValid() {
		dst = append(appendServerURL(append(dst, `,"ServiceURL":"`...), r), '"')
	}
	dst = appendJSONHex(dst, `,"SpanId":"`, r.SpanID[:])
	dst = appendStartLocal(dst, r)
	dst = append(appendStart(append(dst, `,"StartUTC":"`...), r.Start), '"')
	dst = appendJSONName(dst, `,"TLSCipher":`, CipherName(r.TLSCipher))
	dst = appendJSONName(dst, `,"TLSVersion":`, VersionName(r.TLSVersion))
	dst = appendJSONHex(dst, `,"TraceId":"`, r.TraceID[:])
	dst = appendJSONName(dst, `,"entryPointName":`, r.Entrypoint)
	return appendWeirMembers(dst, r)
}

// appendWeirMembers appends the JSON members of a request that Traefik does not have.
func appendWeirMembers(dst []byte, r *Record) []byte {
	dst = append(dst, `,"Protocol":"http"`...)
	if r.Peer != r.Client {
		dst = appendJSONAddr(dst, `,"PeerAddr":`, r.Peer)
	}
	dst = appendJSONAddr(dst, `,"LocalAddr":`, r.Local)
	dst = appendJSONName(dst, `,"TLSMode":`, r.TLS.String())
	dst = appendJSONName(dst, `,"SNI":`, clip(r.ServerName, maxClientString))
	dst = appendJSONName(dst, `,"ALPN":`, clip(r.ALPN, maxClientString))
	if r.Backend.IsValid() {
		dst = strconv.AppendBool(append(dst, `,"UpstreamReused":`...), r.Reused)
	}
	dst = appendJSONName(dst, `,"RequestID":`, clip(r.RequestID, maxRequestID))
	dst = appendJSONHex(dst, `,"trace_id":"`, r.TraceID[:])
	dst = appendJSONHex(dst, `,"span_id":"`, r.SpanID[:])
	if r.GRPC > 0 {
		dst = appendJSONInt(dst, `,"GRPCStatus":`, int64(r.GRPC-1))
	}
	dst = appendJSONInt(dst, `,"FirstByteDuration":`, int64(phase(r.FirstByte)))
	return appendJSONEnd(appendJSONWaits(dst, r), r)
}

// traefikOriginStatus returns the server's status. If a server was tried and did not respond, Traefik reports the
// status of its own error response.
func traefikOriginStatus(r *Record) int {
	if r.OriginStatus == 0 && r.Backend.IsValid() {
		return r.Status
	}
	return r.OriginStatus
}

// traefikProto returns an HTTP version with both numbers, as parsers of Traefik's log expect.
func traefikProto(proto string) string {
	switch proto {
	case "HTTP/2":
		return "HTTP/2.0"
	case "HTTP/3":
		return "HTTP/3.0"
	}
	return clip(proto, maxToken)
}

func appendStartLocal(dst []byte, r *Record) []byte {
	return r.Start.Local().AppendFormat(append(dst, `,"StartLocal":`...), `"2006-01-02T15:04:05.000000000Z07:00"`)
}

// appendLogEntry appends the JSON members that Traefik has in every record, whichever fields are selected.
func appendLogEntry(dst []byte, r *Record) []byte {
	dst = append(append(dst, `,"level":"info","msg":""`...), r.Headers...)
	return append(r.Start.Add(max(r.Total, 0)).Local().AppendFormat(append(dst, `,"time":"`...), time.RFC3339), '"')
}

// ProviderSuffix returns what Traefik adds to the name of a router or a service: "@file" for an object of the
// configuration files, and "" for the other objects, whose names already end in their provider.
func ProviderSuffix(name string) string {
	if name == "" || objectid.HasProvider(name) {
		return ""
	}
	return "@file"
}

func appendJSONQualified(dst []byte, key, name string) []byte {
	if name == "" {
		return dst
	}
	dst = appendJSONName(dst, key, name)
	return append(append(dst[:len(dst)-1], ProviderSuffix(name)...), '"')
}

// lastHops limits the length of X-Forwarded-For. It keeps the end, because a client chooses the beginning and could
// otherwise push its real address out of the log.
func lastHops(list string) string {
	if len(list) <= maxClientString {
		return list
	}
	list = list[len(list)-maxClientString:]
	if _, whole, found := strings.Cut(list, ","); found {
		return strings.TrimLeft(whole, " \t")
	}
	return list
}

// appendHops appends X-Forwarded-For as one field of a common line, without spaces.
func appendHops(dst []byte, list string) []byte {
	for list = lastHops(list); ; dst = append(dst, ',') {
		hop, rest, more := strings.Cut(list, ",")
		dst, list = appendWord(dst, strings.Trim(hop, " \t")), rest
		if !more {
			return dst
		}
	}
}

// appendServer appends the backend by its configured name, or else by its address. r.Backend must be valid.
func appendServer(dst []byte, r *Record) []byte {
	if r.BackendHost == "" || isUnix(r.Backend) {
		return appendAddrPort(dst, r.Backend)
	}
	return appendZone(dst, r.BackendHost)
}

// appendServerURL is like appendURL, with the backend's configured name.
func appendServerURL(dst []byte, r *Record) []byte {
	if r.BackendHost == "" || isUnix(r.Backend) {
		return appendURL(dst, r)
	}
	return appendServer(append(append(dst, r.OriginScheme...), "://"...), r)
}

// createLikeTraefik creates a missing log file and its directory. Both are readable by everybody, because the programs
// that read the log often run in other containers, as other users.
func createLikeTraefik(path string) error {
	if path == "" || path == "stdout" || path == "stderr" {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644); err == nil {
		return f.Close()
	}
	return nil // the file exists, or opening it reports the error
}
