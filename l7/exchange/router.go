package exchange

import (
	"crypto/tls"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/route"
)

// Router is the result of routing. It never changes; a reload makes a new one with the same Counters.
type Router struct {
	Name        string
	Rule        string // for the API
	Service     *Service
	Middlewares []*Middleware // in order
	// routers that choose the service, after the middlewares; those of each begin with these. nil = Service
	Below *Table
	// TLS options that the client's connection must have met, such as client certificates; nil = none
	Demands  *tls.Config
	Counters *Counters
}

// Table routes the requests of an entrypoint.
type Table = route.Table[*Router]

// fields implements route.Headers.
type fields struct{ head *head.Head }

// Any implements route.Headers.
func (f *fields) Any(name string, match func(value []byte) bool) bool {
	for value := range f.head.Values(name) {
		if match(value) {
			return true
		}
	}
	return false
}
