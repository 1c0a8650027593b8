// Package variable expands templates such as https://{host}/login?next={uri}. It escapes each value for the place where
// it is inserted, so that a client's text cannot add a header or change the structure of a URL.
package variable

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// ID identifies a variable. The manual describes each one.
type ID uint8

// Variables. A [Source] supplies the values, starting with Scheme.
const (
	none ID = iota
	group
	custom
	Scheme
	Host
	HostPort
	Port
	Method
	Protocol
	Path
	DecodedPath
	Query
	QueryMark
	URI
	OriginalURI
	Parameter
	Header
	Cookie
	RawCookie
	LastItem
	ProxyForwardedFor
	ProxyRealIP
	UnverifiedUser
	ClientIP
	PeerIP
	PeerPort
	User
	RequestID
	Time
	UnixTime
	Status
	ResponseHeader
	AuthHeader
	TLSServerName
	TLSVersion
	TLSCipher
	CertStatus
	CertSubject
	CertCommonName
	CertIssuer
	CertSerial
	CertFingerprint
	CertNotBefore
	CertNotAfter
	CertPEM
	CertCA
	CertIntermediates
)

// ids has the variables by name. A name that ends with a dot takes an argument.
var ids = map[string]ID{
	"var.": custom, "scheme": Scheme, "host": Host, "hostPort": HostPort, "port": Port, "method": Method,
	"protocol": Protocol, "path": Path, "decodedPath": DecodedPath, "query": Query, "queryMark": QueryMark, "uri": URI,
	"originalURI": OriginalURI, "query.": Parameter, "header.": Header, "cookie.": Cookie, "clientIP": ClientIP,
	"peerIP": PeerIP, "peerPort": PeerPort, "user": User, "requestID": RequestID, "time": Time, "unixTime": UnixTime,
	"status": Status, "responseHeader.": ResponseHeader, "authHeader.": AuthHeader, "tls.serverName": TLSServerName,
	"tls.version": TLSVersion, "tls.cipher": TLSCipher, "cert.status": CertStatus, "cert.subject": CertSubject,
	"cert.commonName": CertCommonName, "cert.issuer": CertIssuer, "cert.serial": CertSerial,
	"cert.fingerprint": CertFingerprint, "cert.notBefore": CertNotBefore, "cert.notAfter": CertNotAfter,
	"cert.pem": CertPEM, "cert.caFingerprint": CertCA, "cert.intermediates": CertIntermediates,
	"rawCookie.": RawCookie, "proxy.forwardedFor": ProxyForwardedFor, "proxy.realIP": ProxyRealIP,
	"unverifiedUser": UnverifiedUser, "lastItem.": LastItem,
}

// kind says which delimiters and escapes of a value are meaningful.
type kind uint8

const (
	plain       kind = iota // none
	literal                 // all, because the value is trusted
	authority               // the colon before a port
	encodedPath             // slashes and escapes
	decodedPath             // slashes
	target                  // a path with a query
	wholeQuery              // separators and escapes
	encoded                 // escapes
)

var kinds = map[ID]kind{
	Scheme: literal, QueryMark: literal, Host: authority, HostPort: authority, Path: encodedPath,
	DecodedPath: decodedPath, URI: target, OriginalURI: target, Query: wholeQuery, Parameter: encoded,
}

// piece is a part of an expanded template.
type piece struct {
	text []byte
	kind kind
}

// part is literal text or a variable.
type part struct {
	piece
	id     ID
	name   string
	escape bool
}

// Template is compiled text with variables. The zero value is the empty text.
type Template struct{ parts []part }

// MaxLength is the maximum length of a template in bytes.
const MaxLength = 16 << 10

var reference = regexp.MustCompile(`\{(\w[\w.-]*)(\|\w+)?\}`)

// Parse compiles a template. Braces that do not enclose a name are literal text.
func Parse(text string) (t Template, err error) {
	if len(text) > MaxLength {
		return t, fmt.Errorf("the text is longer than %d bytes", MaxLength)
	}
	done := 0
	for _, m := range reference.FindAllStringIndex(text, -1) {
		p, err := parseVariable(text[m[0]+1 : m[1]-1])
		if err != nil {
			return Template{}, err
		}
		t.addLiteral(text[done:m[0]])
		t.parts, done = append(t.parts, p), m[1]
	}
	t.addLiteral(text[done:])
	return t, nil
}

func (t *Template) addLiteral(text string) {
	if text != "" {
		t.parts = append(t.parts, part{piece: piece{[]byte(text), literal}})
	}
}

func parseVariable(text string) (p part, err error) {
	name, filter, _ := strings.Cut(text, "|")
	if p.escape = filter != ""; p.escape && filter != "escape" {
		return p, fmt.Errorf("{%.64s} has an unknown filter: the only filter is escape", text)
	}
	family, argument, dotted := strings.Cut(name, ".")
	switch {
	case name == "empty": // lists in the configuration cannot have empty elements
		return part{}, nil
	case name == "lbrace":
		return part{piece: piece{[]byte("{"), literal}}, nil
	case len(name) == 1 && '1' <= name[0] && name[0] <= '9':
		p.id, p.name = group, name
	case !dotted || argument != "":
		p.id, p.name = ids[name], argument
		if dotted && p.id == none {
			p.id = ids[family+"."]
		}
	}
	if p.id == none {
		return p, fmt.Errorf("{%.64s} is not a variable: check the name, or write {lbrace} for a literal brace", name)
	}
	p.kind = kinds[p.id]
	return p, nil
}

// Quote returns the template for a literal text.
func Quote(text string) string {
	return reference.ReplaceAllStringFunc(text, func(s string) string { return "{lbrace}" + s[1:] })
}

// IsEmpty reports whether the template is the empty text.
func (t Template) IsEmpty() bool { return len(t.parts) == 0 }

// LiteralPrefix returns the text before the first variable.
func (t Template) LiteralPrefix() []byte {
	if t.IsEmpty() || t.parts[0].id != none {
		return nil
	}
	return t.parts[0].text
}

// Custom returns the names of the template's custom variables and groups, such as var.user and 1.
func (t Template) Custom() (names []string) {
	for _, p := range t.parts {
		switch p.id {
		case custom:
			names = append(names, "var."+p.name)
		case group:
			names = append(names, p.name)
		}
	}
	return names
}

// HeaderName returns NAME if the template is just {header.NAME}, and otherwise "".
func (t Template) HeaderName() string {
	if len(t.parts) != 1 || t.parts[0].id != Header {
		return ""
	}
	return t.parts[0].name
}

// UsesPath reports whether the template has a variable that contains the request path.
func (t Template) UsesPath() bool {
	return slices.ContainsFunc(t.parts, func(p part) bool { return p.kind.isPath() })
}

func (k kind) isPath() bool { return k == encodedPath || k == decodedPath || k == target }

// Example returns the template with a typical value for each variable, for checks of its syntax.
func (t Template) Example() string {
	var b []byte
	for _, p := range t.parts {
		switch {
		case p.id == none:
			b = append(b, p.text...)
		case p.id == Scheme:
			b = append(b, "https"...)
		case p.kind.isPath():
			b = append(b, '/')
		default:
			b = append(b, '1')
		}
	}
	return string(b)
}
