package peek

// Kind is the protocol that the first bytes of a connection belong to.
type Kind uint8

const (
	Unknown        Kind = iota // anything else
	TLS                        // a TLS handshake record; sni.Parse checks whether it is a ClientHello
	PostgresSSL                // PostgreSQL's SSLRequest
	PostgresGSS                // PostgreSQL's GSSENCRequest
	PostgresCancel             // PostgreSQL's CancelRequest, not encrypted
	PostgresStart              // PostgreSQL's StartupMessage, version 3.x, not encrypted
	HTTP                       // HTTP/1 or the preface of HTTP/2, not encrypted
)

func (k Kind) String() string {
	switch k {
	case TLS:
		return "tls"
	case PostgresSSL:
		return "postgres-ssl"
	case PostgresGSS:
		return "postgres-gss"
	case PostgresCancel:
		return "postgres-cancel"
	case PostgresStart:
		return "postgres-start"
	case HTTP:
		return "http"
	}
	return "unknown"
}

// Classify returns the protocol that b starts with. The only error is ErrShort: b can still become several of them. A
// result is final: more bytes do not change it. At most 41 bytes are needed. Bytes that match no protocol give Unknown
// without waiting for more.
func Classify(b []byte) (Kind, error) {
	if len(b) == 0 {
		return Unknown, ErrShort
	}
	switch c := b[0]; {
	case c == recordHandshake:
		return classifyRecord(b)
	case c == 0:
		kind, err := postgresKind(b)
		if err == ErrShort {
			return Unknown, ErrShort
		}
		return kind, nil // Unknown if err is ErrNotPostgres
	case isMethodByte(c):
		switch yes, err := LooksHTTP(b); {
		case err != nil:
			return Unknown, err
		case yes:
			return HTTP, nil
		}
	}
	return Unknown, nil
}

const recordHandshake = 22

// classifyRecord checks the first two bytes, which all versions of TLS have in common.
func classifyRecord(b []byte) (Kind, error) {
	switch {
	case len(b) < 2:
		return Unknown, ErrShort
	case b[1] == 3:
		return TLS, nil
	}
	return Unknown, nil
}

// LooksHTTP reports whether b starts like a request line of HTTP/1 or the preface of HTTP/2, which has the same form: a
// method of up to 32 capital letters, hyphens and underscores, a space, and a target. The target must start with /, *
// or http:// or https://, or for CONNECT with the first byte of a host. The error is ErrShort while both results are
// possible.
//
// Other protocols also start with a word in capitals and a space (EHLO of SMTP, USER of FTP); the target distinguishes
// them.
func LooksHTTP(b []byte) (yes bool, err error) {
	const maxMethod = 32
	method := 0
	for method < len(b) && method <= maxMethod && isMethodByte(b[method]) {
		method++
	}
	switch {
	case method > maxMethod:
		return false, nil
	case method == len(b):
		return false, ErrShort
	case method == 0 || b[method] != ' ':
		return false, nil
	}
	target := b[method+1:]
	switch {
	case len(target) == 0:
		return false, ErrShort
	case target[0] == '/' || target[0] == '*':
		return true, nil
	case string(b[:method]) == "CONNECT":
		return isHostByte(target[0]), nil
	}
	return looksAbsolute(target)
}

// looksAbsolute reports whether b starts with http:// or https://, ignoring case.
func looksAbsolute(b []byte) (yes bool, err error) {
	for _, scheme := range [...]string{"http://", "https://"} {
		n := min(len(b), len(scheme))
		if !equalFold(b[:n], scheme[:n]) {
			continue
		}
		if n == len(scheme) {
			return true, nil
		}
		err = ErrShort
	}
	return false, err
}

// equalFold compares b with a lower-case string of the same length, ignoring case.
func equalFold(b []byte, lower string) bool {
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != lower[i] {
			return false
		}
	}
	return true
}

func isMethodByte(c byte) bool { return ('A' <= c && c <= 'Z') || c == '-' || c == '_' }

func isHostByte(c byte) bool {
	return ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9') || c == '['
}
