package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	lego "github.com/go-acme/lego/v5/acme"
	"github.com/go-acme/lego/v5/acme/api"

	"github.com/weirlb/weir/internal/httpclient"
)

// directoryTTL is how long a CA's ACME directory is cached.
const directoryTTL = time.Hour

// issuer is the part of the ACME API that a scheduler uses.
type issuer interface {
	orderAPI
	// getRenewalInfo returns the suggested renewal window of a certificate, or nil if the CA does not support ARI.
	getRenewalInfo(ctx context.Context, id string) (*lego.RenewalInfo, error)
}

// client implements issuer with lego, for one resolver's account.
type client struct {
	resolver *Resolver
	store    *store
	http     *http.Client

	mu        sync.Mutex // held during account registration
	core      *api.Core
	fetchedAt time.Time
}

func newClient(r *Resolver, s *store, net Network) *client {
	t := &http.Transport{
		Proxy: net.Proxy, DialContext: net.Dial, ForceAttemptHTTP2: true,
		TLSClientConfig:       &tls.Config{RootCAs: rootCAs(r), ServerName: r.ServerName},
		TLSHandshakeTimeout:   r.HeaderTimeout,
		ResponseHeaderTimeout: r.HeaderTimeout,
		IdleConnTimeout:       10 * time.Second,
	}
	c := httpclient.FollowingRedirects(t)
	c.Transport, c.Timeout = recordingTransport{t}, r.Timeout
	return &client{resolver: r, store: s, http: c}
}

// rootCAs returns the roots that verify the ACME server. nil means the system's roots.
func rootCAs(r *Resolver) *x509.CertPool {
	if r.Roots == nil {
		return nil
	}
	pool := x509.NewCertPool()
	if r.SystemRoots {
		if system, err := x509.SystemCertPool(); err == nil {
			pool = system
		}
	}
	pool.AppendCertsFromPEM(r.Roots)
	return pool
}

// connect returns lego's API client for the resolver's account, registering the account if necessary.
func (c *client) connect(ctx context.Context) (*api.Core, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.core != nil && time.Since(c.fetchedAt) < directoryTTL {
		return c.core, nil
	}
	a, err := c.store.ensureAccount(c.resolver)
	if err != nil {
		return nil, err
	}
	key, err := decodeKey(a.Key)
	if err != nil {
		return nil, err
	}
	core, err := api.New(c.http, "weir", c.resolver.CA, a.URL, key)
	if err != nil {
		return nil, err
	}
	if a.URL == "" {
		if err := c.register(ctx, core, a); err != nil {
			return nil, err
		}
	}
	c.core, c.fetchedAt = core, time.Now()
	return core, nil
}

// register creates the account, or looks it up if the CA already knows its key.
func (c *client) register(ctx context.Context, core *api.Core, a *account) error {
	request := lego.Account{TermsOfServiceAgreed: true}
	if a.Email != "" {
		request.Contact = []string{"mailto:" + a.Email}
	}
	var registered lego.ExtendedAccount
	var err error
	if eab := c.resolver.EAB; eab.KeyID != "" {
		registered, err = core.Accounts.NewEAB(ctx, request, eab.KeyID, eab.HMAC)
	} else {
		registered, err = core.Accounts.New(ctx, request)
	}
	if err != nil {
		return fmt.Errorf("register an account: %w", err)
	}
	return c.store.saveAccount(a.with(func(a *account) { a.URL = registered.Location }))
}

// resetIfUnknownAccount returns err. If the CA does not know the account, the next attempt registers its key again.
func (c *client) resetIfUnknownAccount(err error) error {
	var p *lego.ProblemDetails
	if !errors.As(err, &p) || p.Type != "urn:ietf:params:acme:error:accountDoesNotExist" {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.core = nil
	if a := c.store.account(accountID(c.resolver)); a != nil && a.URL != "" {
		return errors.Join(err, c.store.saveAccount(a.with(func(a *account) { a.URL = "" })))
	}
	return err
}

func (c *client) newOrder(ctx context.Context, names []string, replaces string) (lego.ExtendedOrder, error) {
	core, err := c.connect(ctx)
	if err != nil {
		return lego.ExtendedOrder{}, err
	}
	order, err := core.Orders.New(ctx, names, &api.OrderOptions{Profile: c.resolver.Profile, ReplacesCertID: replaces})
	return order, c.resetIfUnknownAccount(err)
}

func (c *client) getOrder(ctx context.Context, url string) (lego.ExtendedOrder, error) {
	core, err := c.connect(ctx)
	if err != nil {
		return lego.ExtendedOrder{}, err
	}
	order, err := core.Orders.Get(ctx, url)
	return order, c.resetIfUnknownAccount(err)
}

func (c *client) getAuthorization(ctx context.Context, url string) (lego.Authorization, error) {
	core, err := c.connect(ctx)
	if err != nil {
		return lego.Authorization{}, err
	}
	return core.Authorizations.Get(ctx, url)
}

func (c *client) startValidation(ctx context.Context, url string) error {
	core, err := c.connect(ctx)
	if err != nil {
		return err
	}
	_, err = core.Challenges.New(ctx, url)
	return err
}

func (c *client) finalize(ctx context.Context, url string, csr []byte) (lego.ExtendedOrder, error) {
	core, err := c.connect(ctx)
	if err != nil {
		return lego.ExtendedOrder{}, err
	}
	return core.Orders.UpdateForCSR(ctx, url, csr)
}

func (c *client) getChains(ctx context.Context, url string) ([]string, error) {
	core, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	if c.resolver.PreferredChain == "" {
		chain, err := core.Certificates.Get(ctx, url, true)
		if err != nil {
			return nil, err
		}
		return []string{string(chain.Cert)}, nil
	}
	all, err := core.Certificates.GetAll(ctx, url, true)
	if err != nil {
		return nil, err
	}
	chains := []string{string(all[url].Cert)}
	for other, raw := range all {
		if other != url {
			chains = append(chains, string(raw.Cert))
		}
	}
	return chains, nil
}

func (c *client) getRenewalInfo(ctx context.Context, id string) (*lego.RenewalInfo, error) {
	core, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	info, err := core.Certificates.GetRenewalInfo(ctx, id)
	if errors.Is(err, api.ErrNoARI) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &info.RenewalInfo, nil
}

// Network provides connections to CAs, and to DNS servers for propagation checks.
type Network struct {
	Dial  func(ctx context.Context, network, address string) (net.Conn, error)
	Proxy func(*http.Request) (*url.URL, error) // nil means no HTTP proxy
}

// boundTo returns a network whose connections close when parent ends. Some of lego's requests take no context.
func (n Network) boundTo(parent context.Context) Network {
	dial := n.Dial
	n.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(parent, cancel)()
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &boundConn{conn, context.AfterFunc(parent, func() { _ = conn.Close() })}, nil
	}
	return n
}

// boundConn is a connection that closes when a context ends.
type boundConn struct {
	net.Conn
	stop func() bool
}

func (c *boundConn) Close() error {
	c.stop()
	return c.Conn.Close()
}
