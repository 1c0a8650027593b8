package acme

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/httpclient"
)

// OnDemand gets certificates for names that clients ask for, if a list or a server allows them.
type OnDemand struct {
	Names []string // in lower case; *.example.com allows all names with one more label
	URL   string   // answers 200 for ?domain=NAME if the name is allowed; empty = only Names count
}

const (
	maxDemands   = 64 // names that wait for an answer; further ones are dropped, and clients come again
	maxRefused   = 4096
	refusedFor   = 10 * time.Minute
	askTimeout   = 5 * time.Second
	newPerHour   = 100 // names that get a certificate; a scanner may know a wildcard record of DNS
	demandLength = 253
)

// Demand says that a client has asked for a name without a certificate. It does not block: the client gets the default one.
func (m *Manager) Demand(name string) {
	if !m.onDemand.Load() || len(name) > demandLength {
		return
	}
	select {
	case m.demands <- name:
	default:
	}
}

// serveDemands orders certificates for names that are allowed, until the context ends. One name at a time is decided.
func (m *Manager) serveDemands(ctx context.Context) {
	refused := make(map[string]time.Time)
	refuse := func(name string, until time.Time) {
		if len(refused) >= maxRefused {
			clear(refused)
		}
		refused[name] = until
	}
	var began time.Time // of the hour that accepted is for
	accepted := 0
	for {
		select {
		case name := <-m.demands:
			name, now := strings.ToLower(strings.TrimSuffix(name, ".")), time.Now()
			if now.Before(refused[name]) || m.isDemanded(name) {
				continue
			}
			if now.Sub(began) >= time.Hour {
				began, accepted = now, 0
			}
			s, r := m.allowing(ctx, name)
			if r == nil || m.isConfigured(name) {
				refuse(name, now.Add(refusedFor))
				continue
			}
			if accepted++; accepted > newPerHour {
				if accepted == newPerHour+1 {
					m.options.Log.Warn("no more new names get a certificate on demand for up to an hour", "limit", newPerHour, "name", name)
				}
				refuse(name, now.Add(refusedFor))
				continue
			}
			if err := s.demand(r, name); err != nil {
				m.options.Log.Error("cannot order a certificate on demand", "name", name, "error", err)
				refuse(name, now.Add(time.Minute))
			}
		case <-ctx.Done():
			return
		}
	}
}

// demand makes a name one that clients have asked for. There may be a certificate from when a router had the name, which is used again.
func (s *scheduler) demand(r *Resolver, name string) error {
	own := s.record(idOf(r.CA, []string{name}))
	if own == nil {
		own = &Record{Format: recordFormat, CA: r.CA, Names: []string{name}}
	}
	if err := s.save(own.with(func(r *Record) { r.OnDemand, r.Failures = true, 0 })); err != nil {
		return err
	}
	if own.leaf() != nil {
		s.options.Changed()
	}
	s.wake.signal()
	return nil
}

// isConfigured reports whether a router has a name, whose certificate is on its way then.
func (m *Manager) isConfigured(name string) bool {
	for _, s := range m.all() {
		_, wanted := s.config()
		if slices.ContainsFunc(wanted, func(w Wanted) bool { return slices.Contains(w.Names, name) }) {
			return true
		}
	}
	return false
}

// isDemanded reports whether a certificate for a name that a client has asked for is on its way.
func (m *Manager) isDemanded(name string) bool {
	for _, s := range m.all() {
		for _, r := range s.onDemand() {
			if own := s.record(idOf(r.CA, []string{name})); own != nil && own.OnDemand && !own.over(time.Now()) {
				return true
			}
		}
	}
	return false
}

// allowing returns the first resolver that gets certificates for a name on demand, nil if none does.
func (m *Manager) allowing(ctx context.Context, name string) (*scheduler, *Resolver) {
	if _, isAddress := netip.ParseAddr(name); isAddress == nil || !isPlainName(name) {
		return nil, nil
	}
	for _, s := range m.all() {
		for _, r := range s.onDemand() {
			if r.OnDemand.allows(ctx, m.options.Network, name) == nil {
				return s, r
			}
		}
	}
	return nil, nil
}

// isPlainName reports whether a name has at least two labels, and only characters of host names.
func isPlainName(name string) bool {
	return strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-.") == "" && !strings.Contains(name, "..") &&
		strings.Index(strings.TrimSuffix(name, "."), ".") > 0
}

// allows returns why a name gets no certificate.
func (o *OnDemand) allows(ctx context.Context, network Network, name string) error {
	if slices.Contains(o.Names, name) || slices.Contains(o.Names, wildcardOf(name)) {
		return nil
	}
	if o.URL == "" {
		return fmt.Errorf("%s is not in onDemand.names", name)
	}
	u, err := url.Parse(o.URL)
	if err != nil {
		return err
	}
	query := u.Query()
	query.Set("domain", name)
	u.RawQuery = query.Encode()
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return err
	}
	// A redirect, for example to a login page, must not allow the name.
	client := httpclient.New(&http.Transport{DialContext: network.Dial, DisableKeepAlives: true})
	answer, err := client.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	_, _ = io.CopyN(io.Discard, answer.Body, 4<<10)
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("onDemand.url answers %s for %s", answer.Status, name)
	}
	return nil
}

// onDemand returns the resolvers that get certificates on demand.
func (s *scheduler) onDemand() []*Resolver {
	resolvers, _ := s.config()
	return withOnDemand(resolvers)
}

// withOnDemand returns those of some resolvers that get certificates on demand, sorted by name.
func withOnDemand(resolvers map[string]*Resolver) (able []*Resolver) {
	for _, name := range slices.Sorted(maps.Keys(resolvers)) {
		if r := resolvers[name]; r.OnDemand != nil {
			able = append(able, r)
		}
	}
	return able
}

// demanded returns the certificates that clients have asked for. Where no resolver has the CA of one any more, another CA replaces it.
//
// Those that have failed too often, or expired long ago, are left out until a client asks again.
func demanded(resolvers map[string]*Resolver, records map[string]*Record) (all []Wanted) {
	able := withOnDemand(resolvers)
	if len(able) == 0 {
		return nil
	}
	wanted := make(map[string]Wanted) // by name
	for _, id := range slices.Sorted(maps.Keys(records)) {
		r := records[id]
		if !r.OnDemand || r.givenUp() || r.over(time.Now()) {
			continue
		}
		i := slices.IndexFunc(able, func(own *Resolver) bool { return own.CA == r.CA })
		if _, known := wanted[r.Names[0]]; i >= 0 || !known {
			wanted[r.Names[0]] = Wanted{able[max(i, 0)].Name, r.Names}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		all = append(all, wanted[name])
	}
	return all
}
