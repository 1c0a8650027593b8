package config

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// headers checks headers of requests that weir sends by itself.
func (c *checker) headers(at string, headers map[string]string) {
	for name, value := range sorted(headers) {
		switch {
		case !isToken(name):
			c.failf(at+"."+name, "%q is not a header name", abbreviated(name))
		case strings.ContainsFunc(value, func(r rune) bool { return (r < ' ' && r != '\t') || r == 0x7f }):
			c.failf(at+"."+name, "%q has a control character", abbreviated(value))
		}
	}
}

// settableHeader checks the name of a header that weir sets. An empty name is allowed.
func (c *checker) settableHeader(at, name string) {
	switch {
	case name == "":
	case !isToken(name):
		c.failf(at, "%q is not a header name", abbreviated(name))
	case strings.EqualFold(name, "host"), slices.Contains(connectionHeaders, strings.ToLower(name)):
		c.failf(at, "%s cannot be set here", name)
	}
}

// connectionHeaders are connection-specific or frame the message. They cannot be
// configured.
var connectionHeaders = []string{
	"connection", "content-length", "http2-settings", "keep-alive", "proxy-connection", "te", "transfer-encoding",
	"upgrade",
}

// webURL checks the URL of a server that weir sends requests to.
func (c *checker) webURL(at, text string) {
	if text == "" {
		return
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "":
		c.fail(at, fmt.Sprintf("%q is not an http or https URL", abbreviated(text)),
			`write it like "https://auth.example.com/verify"`)
	case u.Fragment != "":
		c.fail(at, "a fragment in the URL would not be sent", "remove what follows the #")
	case u.User.Username() == hidden:
		c.fail(at, "has the placeholder for a secret in a dump", "use weir config dump --secrets")
	}
}

// hostPort checks an address of the form host:port.
func (c *checker) hostPort(at, s string) {
	host, port, err := net.SplitHostPort(s)
	n, bad := strconv.ParseUint(port, 10, 16)
	if err != nil || bad != nil || n == 0 || host == "" || strings.ContainsFunc(s, notVisible) ||
		strings.ContainsAny(s, "/?#@") {
		c.fail(at, fmt.Sprintf("%q is not host:port", abbreviated(s)),
			`write it like "collector.example.com:4317", without a scheme`)
	}
}

// regexp compiles a regular expression. It reports an invalid one and returns nil.
func (c *checker) regexp(at, expression string) *regexp.Regexp {
	const maxLen = 4096
	if len(expression) > maxLen {
		c.failf(at, "the regular expression is longer than %d bytes", maxLen)
		return nil
	}
	e, err := regexp.Compile(expression)
	if err != nil {
		c.fail(at, fmt.Sprintf("%q is not a regular expression: %s",
			abbreviated(expression), abbreviated(strings.TrimPrefix(err.Error(), "error parsing regexp: "))),
			"the syntax is that of RE2, without lookaround and backreferences")
	}
	return e
}

func (c *checker) listed(at string, written, known []string, noun string) {
	for i, name := range written {
		if slices.Contains(known, name) || name == "" {
			continue
		}
		c.fail(fmt.Sprintf("%s[%d]", at, i), fmt.Sprintf("unknown %s %q", noun, abbreviated(name)),
			suggestion(name, known))
	}
}

// token checks an optional HTTP token. noun says what it is, such as "a header name".
func (c *checker) token(at, value, noun string) {
	if value != "" && !isToken(value) {
		c.failf(at, "%q is not %s", abbreviated(value), noun)
	}
}

func (c *checker) tokens(at string, values []string, noun string) {
	for i, value := range values {
		c.token(fmt.Sprintf("%s[%d]", at, i), value, noun)
	}
}

// serverName checks a name that weir sends to a server.
func (c *checker) serverName(at, name string) {
	if strings.ContainsFunc(name, notVisible) {
		c.failf(at, "%q is not a host name", abbreviated(name))
	}
}

// enumValues checks that the values of a map are known words, and converts them to the known spelling.
func (c *checker) enumValues(at string, values map[string]string, known []string, noun string) {
	for key, value := range sorted(values) {
		if i := slices.IndexFunc(known, func(word string) bool { return strings.EqualFold(word, value) }); i >= 0 {
			values[key] = known[i]
		} else {
			c.fail(at+"."+key, fmt.Sprintf("unknown %s %q", noun, abbreviated(value)),
				"one of "+strings.Join(known, ", "))
		}
	}
}

// checkDistinct parses the elements of the list at a path, and reports those that are invalid or repeated.
func checkDistinct[K comparable](c *checker, at string, list []string, parse func(string) (K, *valueError)) {
	first := map[K]int{}
	for i, written := range list {
		here := fmt.Sprintf("%s[%d]", at, i)
		value, wrong := parse(written)
		switch j, repeated := first[value]; {
		case written == "": // reported as empty
		case wrong != nil:
			c.fail(here, wrong.message, wrong.hint)
		case repeated:
			c.failf(here, "%s duplicates %s[%d]", written, at[strings.LastIndexByte(at, '.')+1:], j)
		default:
			first[value] = i
		}
	}
}

// notContent rejects PEM text instead of a file name. Traefik accepts both.
func (c *checker) notContent(at, file string) {
	if strings.Contains(file, "-----BEGIN") {
		c.fail(at, "PEM text instead of a file name: not supported by weir", "write it to a file and set its path")
	}
}

// isHostName reports whether s is the name of a host or of a service: a domain
// name of letters, digits, hyphens and underscores.
func isHostName(s string) bool {
	return s != "." && isDomainName(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return r != '.' && r != '-' && r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	})
}

// isDomainName reports whether s is a valid domain name: labels of 1 to 63 bytes,
// 253 bytes in total without the final dot (RFC 1035 section 2.3.4), or "." for
// the root.
func isDomainName(s string) bool {
	if s == "." {
		return true
	}
	bare := strings.TrimSuffix(s, ".")
	if len(bare) > 253 || strings.ContainsFunc(bare, func(r rune) bool { return notVisible(r) || r > '~' }) {
		return false
	}
	for label := range strings.SplitSeq(bare, ".") {
		if label == "" || len(label) > 63 {
			return false
		}
	}
	return true
}

// notVisible reports whether r is a space or control character.
func notVisible(r rune) bool { return r <= ' ' || r == 0x7f }

// isToken reports whether s is a token of RFC 9110 section 5.6.2.
func isToken(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return r <= ' ' || r >= 0x7f || strings.ContainsRune("\"(),/:;<=>?@[\\]{}", r)
	})
}

// valueError is a problem with a value; the hint may be empty.
type valueError struct{ message, hint string }

func containsAny(s string, words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(strings.ToLower(s), w) })
}

// parseHostPrefix parses an IP address with an optional prefix length. After an error, the result is invalid.
func parseHostPrefix(written string) netip.Prefix {
	if ip, err := netip.ParseAddr(written); err == nil && ip.Zone() == "" {
		return netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen())
	}
	if p, err := netip.ParsePrefix(written); err == nil && !p.Addr().Is4In6() {
		return p
	}
	return netip.Prefix{}
}
