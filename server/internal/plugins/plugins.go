// Package plugins creates the middlewares that replace Traefik's plugins, or that run them.
//
// Creating such a middleware can take seconds and can fail, so it happens while a plan is compiled, and not on the
// control goroutine. A Cache makes an unchanged middleware the same object in every plan.
package plugins

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"sync"
	"time"
	"weak"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/plugin/crowdsec"
	"github.com/weirlb/weir/internal/plugin/geoip"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
)

// Middleware is a middleware that is ready to use. Either HTTP or Conn is set.
type Middleware struct {
	key      key // first, so that reflect.DeepEqual never reaches the live state of two different middlewares
	HTTP     *exchange.Middleware
	Conn     l4.Middleware
	Warning  string
	stream   *crowdsec.Stream
	schedule crowdsec.Schedule
	wasm     interface{ SetLog(*slog.Logger) } // nil unless this is a WebAssembly plugin
}

// Cache has the objects that plans still refer to. The zero value is ready for concurrent use.
type Cache struct {
	mu          sync.Mutex
	middlewares weakMap[Middleware]
	streams     weakMap[crowdsec.Stream]
	databases   weakMap[geoip.Database]
	modules     weakMap[wasmModule]
}

// key is a hash of everything that an object is made from.
type key [sha256.Size]byte

func keyOf(inputs ...any) key {
	text, err := json.Marshal(inputs)
	if err != nil {
		panic(err) // a configuration is plain data
	}
	return sha256.Sum256(text)
}

type weakMap[V any] map[key]weak.Pointer[V]

func (m *weakMap[V]) get(k key, create func() (*V, error)) (*V, error) {
	if v := (*m)[k].Value(); v != nil {
		return v, nil
	}
	v, err := create()
	if err != nil {
		return nil, err
	}
	if *m == nil {
		*m = make(weakMap[V])
	}
	if len(*m)%64 == 0 {
		maps.DeleteFunc(*m, func(_ key, p weak.Pointer[V]) bool { return p.Value() == nil })
	}
	(*m)[k] = weak.Make(v)
	return v, nil
}

// Compiler creates one middleware of a configuration.
type Compiler struct {
	Cache  *Cache
	Config *config.Config
	Files  map[string][]byte // the contents of Config.NamedFiles
	TLS    func(*config.ForwardAuthTLS) (*tls.Config, error)
	Name   string
}

// HTTP returns an HTTP middleware, or nil if m is of a kind that this package does not create.
func (c Compiler) HTTP(m *config.HTTPMiddleware) (*Middleware, error) {
	switch {
	case m.CrowdSec != nil:
		return c.cached(func() (*Middleware, error) { return c.crowdSec(m.CrowdSec) }, m, c.crowdSecFiles(m.CrowdSec))
	case m.GeoBlock != nil:
		return c.cached(func() (*Middleware, error) { return c.geoBlock(m.GeoBlock) }, m, stamp(m.GeoBlock.DatabaseFile))
	case m.BlockPath != nil, m.RealIP != nil, m.RewriteBody != nil, m.RewriteHeaders != nil:
		return c.cached(func() (*Middleware, error) { return &Middleware{HTTP: stateless(c.Name, m)}, nil }, m)
	}
	for kind, options := range m.Plugin {
		if p := c.Config.Experimental.Plugin(kind); p != nil {
			return c.declared(p, options)
		}
	}
	return nil, nil
}

// Conn returns a TCP or UDP middleware, or nil if both arguments are nil.
func (c Compiler) Conn(b *config.ConnCrowdSec, g *config.ConnGeoBlock) (*Middleware, error) {
	switch {
	case b != nil:
		return c.cached(func() (*Middleware, error) { return c.connCrowdSec(b.HTTP()) }, b, c.crowdSecFiles(b.HTTP()))
	case g != nil:
		return c.cached(func() (*Middleware, error) { return c.connGeoBlock(g.HTTP()) }, g, stamp(g.DatabaseFile))
	}
	return nil, nil
}

// cached returns the middleware that was made from the same inputs, or else creates it.
func (c Compiler) cached(create func() (*Middleware, error), inputs ...any) (*Middleware, error) {
	c.Cache.mu.Lock()
	defer c.Cache.mu.Unlock()
	k := keyOf(c.Name, inputs)
	return c.Cache.middlewares.get(k, func() (*Middleware, error) {
		m, err := create()
		if err == nil {
			m.key = k
		}
		return m, err
	})
}

// stamp identifies the version of a file that is too large to read for every plan.
func stamp(file string) string {
	info, err := os.Stat(file)
	if err != nil {
		return ""
	}
	return fmt.Sprint(file, info.Size(), info.ModTime().Format(time.RFC3339Nano))
}

// readLarge reads a database or a WebAssembly module. It does not map the file, which an update may truncate.
func readLarge(file string) ([]byte, error) {
	if info, err := os.Stat(file); err == nil && (!info.Mode().IsRegular() || info.Size() > 1<<30) {
		return nil, fmt.Errorf("%s is not a regular file of at most 1 GiB", file)
	}
	return os.ReadFile(file)
}
