package dynamic

import "cmp"

// Rules edits requests and responses with variables and conditions.
type Rules struct {
	Request      []RequestRule  `key:"request"`
	Response     []ResponseRule `key:"response"`
	ReroutePoint bool           `key:"reroutePoint"`
}

// RequestRule edits a request, or responds to it.
type RequestRule struct {
	When        []Condition       `key:"when"`
	Set         map[string]string `key:"set"`
	Headers     map[string]string `key:"headers"`
	Rewrite     string            `key:"rewrite"`
	Redirect    string            `key:"redirect"`
	Status      int               `key:"status"`
	Body        string            `key:"body"`
	ContentType string            `key:"contentType"`
	Reroute     bool              `key:"reroute"`
	Last        bool              `key:"last"`
}

// ResponseRule edits a response.
type ResponseRule struct {
	When             []Condition       `key:"when"`
	Location         []Replacement     `key:"location"`
	CookieDomain     []Replacement     `key:"cookieDomain"`
	CookiePath       []Replacement     `key:"cookiePath"`
	CookieAttributes []Replacement     `key:"cookieAttributes"`
	Headers          map[string]string `key:"headers"`
	AddHeaders       map[string]string `key:"addHeaders"`
}

// Condition tests a value.
type Condition struct {
	Value       string   `key:"value"`
	Equals      []string `key:"equals"`
	Prefix      string   `key:"prefix"`
	Regex       string   `key:"regex"`
	SourceRange []string `key:"sourceRange"`
	Not         bool     `key:"not"`
}

// Replacement replaces text in a response header.
type Replacement struct {
	From  string `key:"from"`
	Regex string `key:"regex"`
	To    string `key:"to"`
}

// Is returns the condition that a value equals one of the texts.
func Is(value string, texts ...string) Condition {
	c := Condition{Value: value}
	for _, text := range texts {
		c.Equals = append(c.Equals, cmp.Or(text, "{empty}"))
	}
	return c
}

// Not negates a condition.
func Not(c Condition) Condition {
	c.Not = !c.Not
	return c
}

// When returns its arguments as a list.
func When(all ...Condition) []Condition { return all }

// RequestRules returns a middleware with rules for requests.
func RequestRules(all ...RequestRule) Middleware { return Middleware{Rules: &Rules{Request: all}} }
