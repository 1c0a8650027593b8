package server

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/weirlb/weir/l7/exchange"
)

// sayMiddleware creates a middleware that answers requests with its option.
func sayMiddleware(name string, options json.RawMessage) (*exchange.Middleware, error) {
	var o struct{ Say string }
	if err := json.Unmarshal(options, &o); err != nil {
		return nil, err
	}
	switch o.Say {
	case "":
		return nil, errors.New("say: missing")
	case "nothing":
		return nil, nil
	case "panic":
		panic("at the disco")
	}
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		x.Answer(299, nil, o.Say)
		return exchange.Answered
	}}, nil
}

var testMiddlewares = map[string]MiddlewareFactory{"say": sayMiddleware}

// A custom middleware works like a built-in one, and a reload that does not change its options keeps it.
func TestCustomMiddleware(t *testing.T) {
	text := withMiddleware(`{ plugin: { say: { say: one } } }`, "127.0.0.1:1")
	r := launchWith(t, text, testMiddlewares)
	<-r.Ready()
	conn := dial(t, r.addr("web"))
	if status, body := conn.get("/"); status != 299 || body != "one" {
		t.Errorf("%d %q", status, body)
	}
	before := object(r.topology, "http", "middlewares", "m")
	r.mustReload(strings.Replace(text, "slowStart: 0s", "slowStart: 1s", 1))
	if object(r.topology, "http", "middlewares", "m") != before {
		t.Error("a reload that leaves it alone makes it anew")
	}
	r.mustReload(strings.Replace(text, "say: one", "say: two", 1))
	if status, body := conn.get("/"); status != 299 || body != "two" {
		t.Errorf("with other options: %d %q", status, body)
	}
	if err := r.tryReload(strings.Replace(text, "say: one", "say: ''", 1)); err == nil || !strings.Contains(err.Error(), "plugin.say: say: missing") {
		t.Errorf("bad options give %v", err)
	}
	if status, body := conn.get("/"); status != 299 || body != "two" {
		t.Errorf("after a reload that failed: %d %q", status, body)
	}
}
