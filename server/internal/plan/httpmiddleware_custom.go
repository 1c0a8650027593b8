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

// MiddlewareFactory creates a custom HTTP middleware. It is documented in package server.
type MiddlewareFactory func(name string, options json.RawMessage) (*exchange.Middleware, error)

// CustomMiddlewares holds the factories by kind. Plans compare its address, so a server must always use the same value.
type CustomMiddlewares struct{ Factories map[string]MiddlewareFactory }

var (
	errUnknownKind  = errors.New("unknown plugin middleware")
	errNoMiddleware = errors.New("factory returned no middleware")
)

// checkPlugin builds a custom middleware once, so that its factory can reject the options.
func (c *compiler) checkPlugin(at string, plugin map[string]config.RawOptions) {
	_, err := c.custom.build("check", plugin)
	hint := ""
	switch {
	case err == nil:
		return
	case !errors.Is(err, errUnknownKind):
	case len(c.custom.Factories) == 0:
		hint = "this binary has no plugin middlewares; see docs/development/writing-middleware.md"
	default:
		hint = "available: " + strings.Join(control.SortedKeys(c.custom.Factories), ", ")
	}
	c.fail(at+".plugin."+strings.Join(control.SortedKeys(plugin), ""), err.Error(), hint)
}

// build calls the factory for the only entry of kinds, which is the value of plugin.
func (k *CustomMiddlewares) build(name string, kinds map[string]config.RawOptions) (m *exchange.Middleware, err error) {
	defer func() {
		if cause := recover(); cause != nil { // a broken plugin must not stop the server
			m, err = nil, fmt.Errorf("panic: %v", cause)
		}
	}()
	for kind, options := range kinds {
		if factory := k.Factories[kind]; factory != nil {
			if m, err = factory(name, json.RawMessage(string(options))); err == nil && m == nil {
				return nil, errNoMiddleware
			}
			return m, err
		}
	}
	return nil, errUnknownKind
}
