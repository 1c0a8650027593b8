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

// OnDemand configures certificates for names that clients request. Either Names or URL must allow a name.
type OnDemand struct {
	Names []string // lowercase; *.example.com allows all names with one more label
	URL   string   // optional; allows a name by responding to ?domain=NAME with 200
}

const (
	maxQueuedNames    = 64 // further names are dropped until their clients return
	maxDeniedNames    = 4096
	denialTTL         = 10 * time.Minute
	permissionTimeout = 5 * time.Second
	maxNamesPerHour   = 100 // limits new certificates, because a scanner may exploit a wildcard DNS record
	maxNameLength     = 253
)

// RequestOnDemand queues a name that has no certificate. It does not block, so the client gets the default.
func (m *Manager) RequestOnDemand(name string) {
	if !m.hasOnDemand.Load() || len(name) > maxNameLength {
		return
	}
	select {
	case m.requested <- name:
	default:
	}
}

// runOnDemand checks requested names one at a time and adds those that are allowed, until the context ends.
func (m *Manager) runOnDemand(ctx context.Context) {
	denied := make(map[string]time.Time)
	deny := func(name string, until time.Time) {
		if len(denied) >= maxDeniedNames {
			clear(denied)
		}
		denied[name] = until
	}
	var hourStart time.Time // start of the hour that accepted counts
	accepted := 0
	for {
		select {
		case name := <-m.requested:
			name, now := strings.ToLower(strings.TrimSuffix(name, ".")), time.Now()
			if now.Before(denied[name]) || m.hasOnDemandRecord(name) {
				continue
			}
			if now.Sub(hourStart) >= time.Hour {
				hourStart, accepted = now, 0
			}
			s, r := m.findOnDemandResolver(ctx, name)
			if r == nil || m.isConfigured(name) {
				deny(name, now.Add(denialTTL))
				continue
			}
			if accepted++; accepted > maxNamesPerHour {
				if accepted == maxNamesPerHour+1 {
					m.options.Log.Warn("no more new names get a certificate on demand for up to an hour",
						"limit", maxNamesPerHour, "name", name)
				}
				deny(name, now.Add(denialTTL))
				continue
			}
			if err := s.addOnDemand(r, name); err != nil {
				m.options.Log.Error("cannot order a certificate on demand", "name", name, "error", err)
				deny(name, now.Add(time.Minute))
			}
		case <-ctx.Done():
			return
		}
	}
}

// addOnDemand marks a name as on-demand. It reuses any certificate from when a router had the name.
func (s *scheduler) addOnDemand(r *Resolver, name string) error {
	rec := s.record(recordID(r.CA, []string{name}))
	if rec == nil {
		rec = &Record{Format: recordFormat, CA: r.CA, Names: []string{name}}
	}
	if err := s.save(rec.with(func(r *Record) { r.OnDemand, r.Failures = true, 0 })); err != nil {
		return err
	}
	if rec.leaf() != nil {
		s.options.OnChange()
	}
	s.wake.signal()
	return nil
}

// isConfigured reports whether the plan already includes a certificate for a name.
func (m *Manager) isConfigured(name string) bool {
	for _, s := range m.allSchedulers() {
		_, specs := s.config()
		if slices.ContainsFunc(specs, func(w Spec) bool { return slices.Contains(w.Names, name) }) {
			return true
		}
	}
	return false
}

// hasOnDemandRecord reports whether a name was already accepted for an on-demand certificate.
func (m *Manager) hasOnDemandRecord(name string) bool {
	for _, s := range m.allSchedulers() {
		for _, r := range s.onDemandResolvers() {
			rec := s.record(recordID(r.CA, []string{name}))
			if rec != nil && rec.OnDemand && !rec.obsolete(time.Now()) {
				return true
			}
		}
	}
	return false
}

// findOnDemandResolver returns the first resolver that allows a name on demand, or nil if none does.
func (m *Manager) findOnDemandResolver(ctx context.Context, name string) (*scheduler, *Resolver) {
	if _, err := netip.ParseAddr(name); err == nil || !isHostName(name) {
		return nil, nil
	}
	for _, s := range m.allSchedulers() {
		for _, r := range s.onDemandResolvers() {
			if r.OnDemand.check(ctx, m.options.Network, name) == nil {
				return s, r
			}
		}
	}
	return nil, nil
}

// isHostName reports whether a name has at least two labels and only characters that are valid in host names.
func isHostName(name string) bool {
	return strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-.") == "" && !strings.Contains(name, "..") &&
		strings.Index(strings.TrimSuffix(name, "."), ".") > 0
}

// check returns an error unless the name is allowed.
func (o *OnDemand) check(ctx context.Context, network Network, name string) error {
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
	ctx, cancel := context.WithTimeout(ctx, permissionTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return err
	}
	// A redirect, for example to a login page, must not allow the name.
	client := httpclient.New(&http.Transport{DialContext: network.Dial, DisableKeepAlives: true})
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, 4<<10)
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("onDemand.url returned %s for %s", resp.Status, name)
	}
	return nil
}

func (s *scheduler) onDemandResolvers() []*Resolver {
	resolvers, _ := s.config()
	return filterOnDemand(resolvers)
}

// filterOnDemand returns the resolvers that obtain certificates on demand, sorted by name.
func filterOnDemand(resolvers map[string]*Resolver) (enabled []*Resolver) {
	for _, name := range slices.Sorted(maps.Keys(resolvers)) {
		if r := resolvers[name]; r.OnDemand != nil {
			enabled = append(enabled, r)
		}
	}
	return enabled
}

// onDemandSpecs returns the certificates that clients have requested. A certificate whose CA is no longer configured
// moves to another CA. Abandoned and obsolete records are omitted until a client requests the name again.
func onDemandSpecs(resolvers map[string]*Resolver, records recordIndex) (all []Spec) {
	enabled := filterOnDemand(resolvers)
	if len(enabled) == 0 {
		return nil
	}
	for _, r := range records.onDemand() {
		if r.abandoned() || r.obsolete(time.Now()) {
			continue
		}
		i := slices.IndexFunc(enabled, func(other *Resolver) bool { return other.CA == r.CA })
		spec := Spec{Resolver: enabled[max(i, 0)].Name, Names: r.Names}
		if last := len(all) - 1; last < 0 || all[last].Names[0] != r.Names[0] {
			all = append(all, spec)
		} else if i >= 0 {
			all[last] = spec
		}
	}
	return all
}
