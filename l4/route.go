package l4

import (
	"crypto/tls"

	"github.com/weirlb/weir/internal/rule"
)

// TLSMode says how a route handles TLS.
type TLSMode uint8

const (
	NoTLS       TLSMode = iota // plaintext connections only
	Passthrough                // the backend terminates TLS; weir only reads the server name
	Terminate                  // weir terminates TLS; the backend gets plaintext
)

// Route sends the connections that match its rule to a service. It is built from the configuration and never changes.
type Route struct {
	Name        string
	Rule        rule.Expr // checked for TCP
	Priority    int
	Rank        int // of routes with equal priorities, lower values first
	TLS         TLSMode
	Config      *tls.Config // for Terminate
	Middlewares []Middleware
	Service     *Service
	Postgres    bool // the service is known to consist of PostgreSQL servers
}
