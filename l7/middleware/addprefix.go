package middleware

import (
	"strings"

	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/route"
)

// AddPrefix returns a middleware that puts a prefix before the path.
func AddPrefix(name, prefix string) *exchange.Middleware {
	before := route.Argument("/" + strings.Trim(prefix, "/"))
	if before == "/" {
		before = ""
	}
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		if path := x.Head().Path(); len(path) > 0 && path[0] == '/' { // OPTIONS * has no path
			emptied, _ := x.Value(pathEmptied).(bool)
			if emptied && len(path) == 1 && before != "" && !strings.HasSuffix(prefix, "/") {
				path = nil
			}
			return exchange.RewritePath(x, before, path)
		}
		return exchange.Next
	}}
}
