package snippet

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// Context is the place in nginx's configuration where a snippet is inserted.
type Context string

// Contexts.
const (
	Server   Context = "server"
	Location Context = "location"
	Auth     Context = "auth" // the location that queries the authentication server
)

// Snippet is a translated snippet.
type Snippet struct {
	Lost        []string             // what has no translation, and the consequence
	Restricts   bool                 // it may refuse, redirect or rewrite a request
	Reroutes    bool                 // it may send a request to another path of its host
	Annotations map[string]string    // the annotations that are equivalent to some directives
	Filters     []dynamic.Middleware // for response bodies

	context   Context
	variables Variables
	root      *block
	blocks    int
	body      bodyOptions
}

// block is the snippet itself, a location or an if.
type block struct {
	id     string
	parent *block
	title  string // for messages
	isIf   bool
	match  locationMatch

	closed      bool // it has a directive that may restrict access and has no translation
	internal    bool // only rewritten requests may enter it
	proxied     bool // a location forwards its requests
	contentType string

	ifs, locations []*block
	rewrites       []dynamic.RequestRule // nginx's rewrite phase
	access         []accessEntry
	methodLimits   []dynamic.RequestRule
	inputHeaders   map[string]string                 // set before authentication
	authValues     map[string]string                 // variables that are set after authentication
	proxyHeaders   map[string]string                 // set after that
	response       map[string][]dynamic.ResponseRule // by directive
}

// harmless is the error for a directive whose loss lifts no restriction.
type harmless struct{ error }

// IsHarmless reports whether an error of this package lifts no restriction.
func IsHarmless(err error) bool { return errors.As(err, new(harmless)) }

var (
	errUnknown   = errors.New("it has no translation")
	errArguments = errors.New("its arguments are invalid, or have no translation")
	errPlace     = errors.New("it has no translation in this block")
)

// Compile translates the snippets for one context. v must have their variables.
func Compile(context Context, v Variables, texts ...string) *Snippet {
	s := &Snippet{context: context, variables: v, Annotations: make(map[string]string)}
	s.root = s.newBlock(nil, "")
	for _, text := range texts {
		all, err := parseValid(text, context)
		s.report(s.root, "syntax", err)
		s.fill(s.root, all)
	}
	s.Filters = s.body.middlewares()
	return s
}

// Closed reports whether the snippet refuses all requests, because a restriction cannot be translated.
func (s *Snippet) Closed() bool { return s.root.closed }

// Exemptions returns the rules of a snippet for Auth, or nil. They refuse the requests that need the login.
func (s *Snippet) Exemptions() *dynamic.Middleware {
	if len(s.root.rewrites) == 0 || s.Closed() {
		return nil
	}
	return new(dynamic.RequestRules(append(slices.Clip(s.root.rewrites), dynamic.RequestRule{Status: 401})...))
}

// ofSubrequest matches the variables that describe nginx's internal request in a snippet for Auth.
var ofSubrequest = regexp.MustCompile(`(?i)\$\{?(uri|document_uri|arg|is_args|query_string)`)

// Headers returns the templates of the request headers that the snippet sets outside its blocks.
func (s *Snippet) Headers() map[string]string {
	all := maps.Clone(s.root.inputHeaders)
	maps.Copy(all, s.root.proxyHeaders)
	return all
}

func (s *Snippet) newBlock(parent *block, title string) *block {
	s.blocks++
	b := &block{
		id: fmt.Sprint(s.context, s.blocks), parent: parent, title: title, contentType: "text/html",
		inputHeaders: map[string]string{}, authValues: map[string]string{}, proxyHeaders: map[string]string{},
		response: map[string][]dynamic.ResponseRule{},
	}
	if parent != nil {
		b.contentType = parent.contentType
	}
	return b
}

func (s *Snippet) fill(b *block, all []directive) {
	for _, d := range all { // it also applies to a return before it
		if d.name == "default_type" && len(d.args) == 1 {
			b.contentType = d.args[0]
		} else if d.name == "add_header" && len(d.args) > 1 && strings.EqualFold(d.args[0], "Content-Type") {
			b.contentType = d.args[1]
		}
	}
	for _, d := range all {
		s.report(b, d.name, s.translate(b, d))
	}
}

// report records a loss, and closes the block unless the error is harmless.
func (s *Snippet) report(b *block, name string, err error) {
	if err == nil {
		return
	}
	text := fmt.Sprintf("%s: %v", strings.Trim(fmt.Sprintf("%.64q", name), `"`), err)
	if !IsHarmless(err) {
		if s.context == Auth { // a refusal there would only lead to the login
			b = s.root
		}
		b.closed, s.Restricts = true, true
		if b.parent != nil {
			text += fmt.Sprintf(", so the requests in %.100q get 403", b.title)
		}
	}
	if !slices.Contains(s.Lost, text) {
		s.Lost = append(s.Lost, text)
	}
}

func (s *Snippet) translate(b *block, d directive) error {
	h, known := handlers[d.name]
	switch {
	case s.context == Auth && (d.name == "if" || d.name == "set") &&
		slices.ContainsFunc(d.args, ofSubrequest.MatchString):
		return errArguments
	case s.context == Auth && d.name == "proxy_pass_request_body" && slices.Equal(d.args, []string{"off"}):
		return nil
	case d.name == "if":
		return s.addIf(b, d)
	case d.name == "location":
		return s.addLocation(b, d)
	case known && s.context == Auth && (!h.inAuth || (b != s.root && d.name != "set" && d.name != "return")):
		return errPlace
	case known:
		return h.translate(s, b, d)
	case formsByName()[d.name].treatment == tuning, atDefault.MatchString(d.name + " " + d.words()):
		return nil
	case formsByName()[d.name].treatment == cosmetic, strings.HasPrefix(d.name, "auth_") && d.words() == "off":
		return harmless{errUnknown}
	}
	return errUnknown
}

// handler translates a directive with min to max arguments.
type handler struct {
	min, max  int
	translate func(*Snippet, *block, directive) error
	inAuth    bool // it is allowed in the context Auth
}

const many = 256

var handlers = map[string]handler{
	"return":       {1, 2, addReturn, true},
	"rewrite":      {2, 3, addRewrite, false},
	"set":          {2, 2, addSet, true},
	"break":        {0, 0, addBreak, false},
	"internal":     {0, 0, addInternal, false},
	"allow":        {1, 1, addAccess, false},
	"deny":         {1, 1, addAccess, false},
	"limit_except": {1, many, addLimitExcept, false},
	"proxy_pass":   {1, 1, addProxyPass, false},

	"proxy_set_header":         {2, 2, addProxyHeader, true},
	"grpc_set_header":          {2, 2, addProxyHeader, false},
	"more_set_input_headers":   {1, many, addInputHeaders, true},
	"more_clear_input_headers": {1, many, addInputHeaders, true},
	"auth_request_set":         {2, 2, addAuthValue, false},

	"add_header":          {2, 3, addHeader, true},
	"more_set_headers":    {1, many, addMoreHeaders, true},
	"more_clear_headers":  {1, many, addMoreHeaders, true},
	"proxy_hide_header":   {1, 1, addHiddenHeader, false},
	"expires":             {1, 2, addExpires, false},
	"charset":             {1, 1, addCharset, false},
	"proxy_redirect":      {1, 2, addReplacement, false},
	"proxy_cookie_domain": {1, 2, addReplacement, false},
	"proxy_cookie_path":   {1, 2, addReplacement, false},
	"proxy_cookie_flags":  {1, many, addCookieFlags, false},

	"sub_filter":       {2, 2, addBodyOption, false},
	"sub_filter_once":  {1, 1, addBodyOption, false},
	"sub_filter_types": {1, many, addBodyOption, false},
	"gzip":             {1, 1, addBodyOption, false},
	"gzip_types":       {1, many, addBodyOption, false},
	"brotli":           {1, 1, addBodyOption, false},
	"brotli_types":     {1, many, addBodyOption, false},

	"client_max_body_size":  {1, 1, annotation("proxy-body-size"), true},
	"proxy_read_timeout":    {1, 1, annotation("proxy-read-timeout"), true},
	"grpc_read_timeout":     {1, 1, annotation("proxy-read-timeout"), true},
	"proxy_connect_timeout": {1, 1, annotation("proxy-connect-timeout"), true},
	"proxy_ssl_name":        {1, 1, annotation("proxy-ssl-name"), true},
	"satisfy":               {1, 1, annotation("satisfy"), false},
}

// Directives returns the sorted names of the directives that have a translation.
func Directives() []string {
	all := slices.AppendSeq([]string{"if", "location", "default_type"}, maps.Keys(handlers))
	return slices.Sorted(slices.Values(all))
}

// annotation returns the handler for a directive that an annotation can express.
func annotation(name string) func(*Snippet, *block, directive) error {
	return func(s *Snippet, b *block, d directive) error {
		value := d.args[0]
		if n, ok := seconds(value); ok && strings.HasSuffix(name, "-timeout") {
			value = strconv.Itoa(n)
		}
		switch {
		case b != s.root && s.context == Server && strings.HasSuffix(name, "-timeout"): // it forwards no request
		case b != s.root:
			return harmless{errPlace}
		case s.context == Location, d.name == "grpc_read_timeout", d.name == "proxy_ssl_name", d.name == "satisfy":
			s.Annotations[name] = value
		} // ingress-nginx overrides the others in every location
		return nil
	}
}

var (
	duration = regexp.MustCompile(`^([-+]?\d{1,9})([smhdwMy]?)$`)
	units    = map[string]int{"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800, "M": 2592000, "y": 31536000}
)

// seconds parses one of nginx's durations with a single unit.
func seconds(text string) (n int, ok bool) {
	m := duration.FindStringSubmatch(text)
	if m == nil {
		return 0, false
	}
	n, _ = strconv.Atoi(m[1]) // it has at most nine digits
	return n * units[m[2]], true
}
