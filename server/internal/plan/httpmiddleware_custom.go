package plan

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/control"
)

// MiddlewareFactory makes a custom HTTP middleware. name is the middleware's name in the configuration, options are the value below
// http.middlewares.NAME.plugin.KIND. It is called to check a configuration and again to apply it, so it must not start goroutines,
// open anything or keep state. Its error is shown to the author of the configuration: it should name the option and what is wrong.
type MiddlewareFactory func(name string, options json.RawMessage) (*exchange.Middleware, error)

// CustomMiddlewares are the factories by kind. Plans point to it, so a Server has one for its whole life.
type CustomMiddlewares struct{ Factories map[string]MiddlewareFactory }

type customPlan struct {
	kind, options string
	registry      *CustomMiddlewares
}

// customMiddleware plans the middleware below plugin, which has exactly one kind.
func (c *compiler) customMiddleware(at string, plugin map[string]config.RawOptions) HTTPMiddleware {
	for kind, options := range plugin {
		p := customPlan{kind, string(options), c.custom}
		if _, err := p.Build("check", MiddlewareBuild{}); err != nil {
			hint := ""
			if errors.Is(err, errUnknownKind) {
				hint = c.custom.hint()
			}
			c.fail(at+".plugin."+kind, err.Error(), hint)
		}
		return p
	}
	return nil
}

var (
	errUnknownKind  = errors.New("unknown plugin middleware")
	errNoMiddleware = errors.New("factory returned no middleware")
)

func (k *CustomMiddlewares) hint() string {
	if len(k.Factories) == 0 {
		return "this binary has no plugin middlewares; see docs/development/writing-middleware.md"
	}
	return "available: " + strings.Join(control.SortedKeys(k.Factories), ", ")
}

func (p customPlan) Build(name string, _ MiddlewareBuild) (m *exchange.Middleware, err error) {
	factory := p.registry.Factories[p.kind]
	if factory == nil {
		return nil, errUnknownKind
	}
	defer func() {
		if cause := recover(); cause != nil { // a broken plugin must not stop the server
			m, err = nil, fmt.Errorf("panic: %v", cause)
		}
	}()
	if m, err = factory(name, json.RawMessage(p.options)); err == nil && m == nil {
		return nil, errNoMiddleware
	}
	return m, err
}
