package dns

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/go-acme/lego/v5/challenge/dns01"

	"github.com/weirlb/weir/internal/httpclient"
	"github.com/weirlb/weir/internal/panics"
)

// providerCall is a context key that marks the requests of providers.
type providerCall struct{}

// Most of lego's providers send their requests through the default transport. Other requests are not affected.
func init() {
	if t, ok := http.DefaultTransport.(*http.Transport); ok {
		httpclient.RefuseRedirects(t, func(r *http.Request) bool { return r.Context().Value(providerCall{}) != nil })
	}
}

// newHTTPClient returns a client for a provider that would not use the default transport with the call's context.
func newHTTPClient() *http.Client {
	c := httpclient.New(&http.Transport{Proxy: http.ProxyFromEnvironment})
	c.Timeout = 30 * time.Second
	return c
}

// call runs code of lego. It returns when ctx ends even if f does not, because some providers ignore their context.
func (s *Solver) call(ctx context.Context, f func(context.Context) error) error {
	defer useResolvers(s.client.servers)()
	done := make(chan error, 1)
	go func() {
		marked := context.WithValue(ctx, providerCall{}, true)
		done <- panics.Call("DNS provider", s.Provider, func() error { return f(marked) })
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// legoResolvers are the servers of lego's DNS client, of which a process has only one.
var legoResolvers struct {
	sync.RWMutex
	servers []string
}

// useResolvers makes lego query the servers until release is called. Calls with other servers wait until then.
func useResolvers(servers []string) (release func()) {
	r := &legoResolvers
	for r.RLock(); !slices.Equal(r.servers, servers); r.RLock() {
		r.RUnlock()
		r.Lock()
		r.servers = servers
		options := dns01.NewOptions()
		options.RecursiveNameservers = servers
		dns01.SetDefaultClient(dns01.NewClient(options))
		r.Unlock()
	}
	return r.RUnlock
}

// locks is a set of named locks. It maps the name of each held lock to a channel that is closed on its release.
type locks struct{ held sync.Map }

func (l *locks) lock(ctx context.Context, name string) (unlock func(), err error) {
	released := make(chan struct{})
	for {
		other, taken := l.held.LoadOrStore(name, released)
		if !taken {
			return func() { l.held.Delete(name); close(released) }, nil
		}
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
