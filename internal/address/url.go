package address

import (
	"cmp"
	"errors"
	"net/url"
	"regexp"
	"strings"
)

// connectionURL has the parts of a URL, except for its password. net/url cannot split it, because it may have several
// hosts, or a password that is not escaped.
type connectionURL struct {
	scheme, user, hosts, path, query string

	hasPassword bool
	opaque      bool // any part after the scheme could be a password, so these parts are empty
}

var (
	schemePrefix   = regexp.MustCompile(`^(?:jdbc:)?([A-Za-z][\w+.-]*)://`)
	nextURL        = regexp.MustCompile(`,\s*(?:jdbc:)?[A-Za-z][\w+.-]*://`)
	passwordOption = regexp.MustCompile(`(?i)(pass|password|passwd|pwd)\s*=`)
)

func splitURLs(text string) (all []connectionURL) {
	start := 0
	for _, match := range nextURL.FindAllStringIndex(text, -1) {
		all = append(all, splitURL(text[start:match[0]]))
		start = match[0] + 1
	}
	return append(all, splitURL(text[start:]))
}

func splitURL(text string) (u connectionURL) {
	text = strings.TrimSpace(text)
	if m := schemePrefix.FindStringSubmatch(text); m != nil {
		u.scheme, text = strings.ToLower(m[1]), text[len(m[0]):]
	}
	u.hasPassword = passwordOption.MatchString(text)
	if at := strings.LastIndexByte(text, '@'); at >= 0 {
		if strings.Contains(text[:at], "?") || passwordOption.MatchString(text[:at]) {
			return connectionURL{scheme: u.scheme, hasPassword: true, opaque: true}
		}
		u.setUser(text[:at])
		text = text[at+1:]
	}
	text, u.query, _ = strings.Cut(text, "?")
	if strings.Contains(text, "=") { // as in host=db1 password=secret
		return connectionURL{scheme: u.scheme, hasPassword: u.hasPassword, opaque: true}
	}
	u.hosts, _, _ = strings.Cut(text, "/")
	u.path = text[len(u.hosts):]
	return u
}

// setUser reads the text before the @. For Redis and HTTP, a single word is a password or a token.
func (u *connectionURL) setUser(text string) {
	user, password, isPair := strings.Cut(text, ":")
	if !IsDatabase(u.protocol()) || (u.protocol() == "redis" && !isPair) {
		u.hasPassword = true
		return
	}
	u.user = user
	u.hasPassword = u.hasPassword || password != ""
}

// protocol returns the scheme without aliases, and without the name of a driver, as in postgresql+asyncpg.
func (u connectionURL) protocol() string {
	name, _, _ := strings.Cut(u.scheme, "+")
	name = cmp.Or(aliases[name], name)
	if name == "postgres" || name == "mysql" || u.scheme == "mongodb+srv" {
		return name
	}
	return cmp.Or(aliases[u.scheme], u.scheme)
}

// Redact returns text without passwords, and without the options that weir ignores. If it cannot tell the hosts from
// a password, it writes HOST.
func Redact(text string) string {
	var all []string
	for _, u := range splitURLs(text) {
		all = append(all, u.redacted())
	}
	return strings.Join(all, ",")
}

func (u connectionURL) redacted() (text string) {
	if u.scheme != "" {
		text = u.scheme + "://"
	}
	switch {
	case u.opaque:
		return text + "HOST"
	case u.user != "" && u.protocol() == "redis":
		text += u.user + ":@"
	case u.user != "":
		text += u.user + "@"
	}
	text += u.hosts + u.path
	separator := "?"
	for option := range strings.SplitSeq(u.query, "&") {
		name, _, _ := strings.Cut(option, "=")
		if new(Login).field(name) != nil && !passwordOption.MatchString(option) {
			text += separator + option
			separator = "&"
		}
	}
	return text
}

// Login has the parts of a connection URL that apply to health checks. Clients send their own.
type Login struct {
	User, Database string
	SSLMode        string // disable, require, verify-full, or empty
	VerifyCA       bool   // SSLMode is verify-full, but the URL does not ask to verify the name
	RootCA         string // a file
	Cert, Key      string // files of PostgreSQL's client certificate
}

// field returns the field for an option of a URL, or nil.
func (l *Login) field(option string) *string {
	switch strings.ToLower(option) {
	case "user":
		return &l.User
	case "dbname":
		return &l.Database
	case "sslmode", "ssl-mode", "ssl", "tls":
		return &l.SSLMode
	case "sslrootcert", "ssl-ca", "ssl_ca_certs", "tlscafile":
		return &l.RootCA
	case "sslcert":
		return &l.Cert
	case "sslkey":
		return &l.Key
	}
	return nil
}

func (u connectionURL) login() (l Login, err error) {
	options, queryErr := url.ParseQuery(u.query)
	user, userErr := url.PathUnescape(u.user)
	database, pathErr := url.PathUnescape(strings.Trim(u.path, "/"))
	if cmp.Or(queryErr, userErr, pathErr) != nil || strings.ContainsAny(u.path, ", ") {
		return l, errSyntax
	}
	if options.Has("host") || options.Has("hostaddr") || options.Has("port") {
		return l, errors.New("write the host and port before the path, not as options")
	}
	l = Login{User: user, Database: database}
	for option := range strings.SplitSeq(u.query, "&") { // in the written order
		name, _, _ := strings.Cut(option, "=")
		if field := l.field(name); field != nil {
			*field = options.Get(name)
		}
	}
	switch strings.ToLower(l.SSLMode) {
	case "":
	case "disable", "disabled", "allow", "prefer", "preferred", "false", "0":
		l.SSLMode = "disable"
	case "require", "required", "skip-verify":
		l.SSLMode = "require"
	case "verify-ca", "verify_ca":
		l.SSLMode, l.VerifyCA = "verify-full", true
	default:
		l.SSLMode = "verify-full"
	}
	return l, nil
}
