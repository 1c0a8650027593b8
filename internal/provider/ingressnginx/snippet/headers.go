package snippet

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/variable"
)

func addProxyHeader(s *Snippet, b *block, d directive) error {
	if s.isServer(b) && d.args[1] != "" { // every location has its own list, which replaces the server's
		return nil
	}
	return s.variables.SetHeader(b.proxyHeaders, d.args[0], d.args[1])
}

func addInputHeaders(s *Snippet, b *block, d directive) (lost error) {
	for _, field := range d.args {
		if strings.HasPrefix(field, "-") {
			return errArguments
		}
		if err := s.setField(b.inputHeaders, d, field); IsHarmless(err) {
			lost = err
		} else if err != nil {
			return err
		}
	}
	return lost
}

// setField adds an argument of the headers-more module, "Name: value" or "Name value", to a map of templates.
func (s *Snippet) setField(headers map[string]string, d directive, field string) error {
	name, value := strings.TrimSpace(field), ""
	if end := strings.IndexAny(name, ": \t\r\n"); end >= 0 {
		name, value = name[:end], strings.TrimPrefix(strings.TrimSpace(name[end:]), ":")
	}
	if strings.HasPrefix(d.name, "more_clear_") {
		value = ""
	}
	return s.variables.SetHeader(headers, name, value)
}

func addAuthValue(s *Snippet, b *block, d directive) error {
	if d.args[0] == "$auth_cookie" && d.args[1] == "$upstream_http_set_cookie" { // that is its value already
		return nil
	}
	name, err := assignable(d.args[0])
	if err != nil {
		return err
	}
	value, err := s.variables.Template(d.args[1])
	if err != nil {
		return harmless{err}
	}
	b.authValues[name] = strings.ReplaceAll(value, "{responseHeader.", "{authHeader.")
	return nil
}

// responseDirectives are the keys of block.response, in the order in which nginx applies them.
var responseDirectives = []string{
	"proxy_hide_header", "proxy_redirect", "proxy_cookie_domain", "proxy_cookie_path", "proxy_cookie_flags",
	moreHeaders, "expires", "add_header", "charset",
}

// moreHeaders adds to the rules of outer blocks. The other directives replace them.
const moreHeaders = "more_set_headers"

// addResponse adds a rule unless err is set. The loss of a response header restricts nothing.
func (b *block) addResponse(name string, r dynamic.ResponseRule, err error) error {
	if err != nil {
		return harmless{err}
	}
	b.response[name] = append(b.response[name], r)
	return nil
}

// successful selects the responses to which add_header and expires apply.
var successful = dynamic.When(dynamic.Is("{status}", strings.Fields("200 201 204 206 301 302 303 304 307 308")...))

func addHeader(s *Snippet, b *block, d directive) error {
	r := dynamic.ResponseRule{AddHeaders: map[string]string{}}
	if len(d.args) == 2 {
		r.When = successful
	}
	err := s.variables.SetHeader(r.AddHeaders, d.args[0], d.args[1])
	if r.AddHeaders["Content-Type"] != "" { // nginx sends two, of which browsers use the last
		r.Headers, r.AddHeaders = r.AddHeaders, nil
	}
	return b.addResponse(d.name, r, err)
}

func addMoreHeaders(s *Snippet, b *block, d directive) (err error) {
	r := dynamic.ResponseRule{Headers: map[string]string{}}
	for i := 0; i < len(d.args); i++ {
		switch option := d.args[i]; {
		case option == "-s" && i+1 < len(d.args):
			i++
			r.When = append(r.When, dynamic.Is("{status}", strings.Fields(variable.Quote(d.args[i]))...))
		case option == "-t" && i+1 < len(d.args):
			i++
			types := strings.Join(strings.Fields(regexp.QuoteMeta(d.args[i])), "|")
			r.When = append(r.When, dynamic.Condition{Value: contentType, Regex: "^(?:" + types + ")(?:;|$)"})
		case strings.HasPrefix(option, "-"):
			return harmless{errArguments}
		default:
			field := make(map[string]string)
			lost := s.setField(field, d, option)
			if lost == nil {
				maps.Copy(r.Headers, field)
			}
			err = cmp.Or(err, lost)
		}
	}
	b.response[moreHeaders] = append(b.response[moreHeaders], r) // one lost header does not affect the others
	if err != nil {
		return harmless{err}
	}
	return nil
}

const contentType = "{responseHeader.Content-Type}"

func addHiddenHeader(s *Snippet, b *block, d directive) error {
	r := dynamic.ResponseRule{Headers: map[string]string{}}
	return b.addResponse(d.name, r, s.variables.SetHeader(r.Headers, d.args[0], ""))
}

// addExpires sets only Cache-Control, which takes precedence over Expires in all caches.
func addExpires(_ *Snippet, b *block, d directive) (err error) {
	headers := map[string]string{"Expires": "", "Cache-Control": "no-cache"}
	switch n, ok := seconds(strings.Replace(d.args[0], "max", "10y", 1)); {
	case d.args[0] == "off":
		headers = nil
	case ok && n >= 0:
		headers["Cache-Control"] = fmt.Sprint("max-age=", n)
	case !ok && d.args[0] != "epoch":
		err = errArguments
	}
	return b.addResponse(d.name, dynamic.ResponseRule{When: successful, Headers: headers}, err)
}

func addCharset(s *Snippet, b *block, d directive) (err error) {
	textual := dynamic.Is(contentType, "text/html", "text/xml", "text/plain", "application/javascript")
	r := dynamic.ResponseRule{When: dynamic.When(textual), Headers: map[string]string{}}
	if d.args[0] != "off" {
		err = s.variables.SetHeader(r.Headers, "Content-Type", "$sent_http_content_type; charset="+d.args[0])
	}
	return b.addResponse(d.name, r, err)
}

// replacement translates a text or an expression with ~, and its replacement.
func (v Variables) replacement(from, to string) (r dynamic.Replacement, err error) {
	if head := locationHead.FindStringSubmatch(from); head != nil && strings.HasPrefix(head[1], "~") {
		p, err := operatorPattern(head[1], head[2])
		if err != nil || len(p.Except) > 0 {
			return r, cmp.Or(err, errArguments)
		}
		r.Regex = p.Match
	} else if r.From, err = v.Template(from); err != nil || r.From == "" {
		return r, cmp.Or(err, errArguments)
	}
	r.To, err = v.Template(strings.TrimSpace(to))
	return r, err
}

// addReplacement keeps all replacements of a directive in one rule, because only the first match applies.
func addReplacement(s *Snippet, b *block, d directive) error {
	if b.response[d.name] == nil {
		b.response[d.name] = make([]dynamic.ResponseRule, 1)
	}
	if len(d.args) == 1 || d.args[0] == "off" { // default matches only nginx's internal name for the Service
		return nil
	}
	r, to := &b.response[d.name][0], d.args[1]
	list := &r.CookieAttributes
	switch d.name {
	case "proxy_redirect":
		list = &r.Location
		if strings.HasPrefix(to, "/") {
			to = "$scheme://$http_host" + to
		}
	case "proxy_cookie_domain":
		list, to = &r.CookieDomain, strings.TrimPrefix(to, ".")
	case "proxy_cookie_path":
		list = &r.CookiePath
	}
	one, err := s.variables.replacement(d.args[0], to)
	if err != nil {
		return harmless{err}
	}
	*list = append(*list, one)
	return nil
}

var cookieFlags = map[string]string{
	"secure": "Secure", "httponly": "HttpOnly", "samesite=strict": "SameSite=Strict", "samesite=lax": "SameSite=Lax",
	"samesite=none": "SameSite=None",
}

func addCookieFlags(s *Snippet, b *block, d directive) error {
	var attributes []string
	for _, flag := range d.args[1:] {
		attributes = append(attributes, cookieFlags[strings.ToLower(flag)])
	}
	if slices.Contains(attributes, "") {
		return harmless{errArguments}
	}
	if d.args = []string{d.args[0], strings.Join(attributes, "; ")}; d.args[0] == "~" {
		d.args[0] = "~^"
	}
	return addReplacement(s, b, d)
}

// Replacements translates the arguments of proxy_redirect, proxy_cookie_domain or proxy_cookie_path.
func (v Variables) Replacements(name, arguments string) ([]dynamic.ResponseRule, error) {
	all, err := parse(name + " " + arguments + ";")
	if err != nil || len(all) != 1 || len(all[0].args) == 0 || len(all[0].args) > 2 {
		return nil, errors.New("it is not a text and its replacement")
	}
	s := Compile(Location, v)
	err = addReplacement(s, s.root, all[0])
	return s.root.response[name], err
}
