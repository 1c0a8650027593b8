package topology

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/packed"
	"github.com/weirlb/weir/server/internal/plan"
)

// DNSResultsFile is the name of the file with the DNS results.
const DNSResultsFile = "discovery.json.gz"

const (
	dnsResultsFormat  = 1
	maxDNSResultsJSON = 64 << 20 // bytes before compression

	minDNSSaveInterval = time.Second
	maxDNSSaveInterval = time.Minute // keeps the times in the file meaningful after a crash

	// dnsPatience is how long after startup a source with a saved result waits for DNS. If the name servers are silent,
	// the lookups of many sources take much longer to fail.
	dnsPatience = 3 * time.Second
	// dnsRetention is how long a result is kept while no running source has its query.
	dnsRetention = 24 * time.Hour
)

// dnsResults stores the results of DNS sources, so that weir keeps its servers if it restarts during a DNS outage.
type dnsResults struct {
	loop     *control.Loop
	view     func() *View
	path     string                   // empty without a state directory
	latest   atomic.Pointer[savedDNS] // immutable
	lookedUp chan struct{}            // capacity 1: the view may have new results
}

// savedDNS is the content of the file.
type savedDNS struct {
	Format  int                  `json:"format"`
	Results map[string]dnsResult `json:"results"` // by dnsKey
}

type dnsResult struct {
	Answered time.Time   `json:"answered"`
	Used     time.Time   `json:"used"` // when a source last had the query
	Servers  []dnsServer `json:"servers"`
}

type dnsServer struct {
	Address  netip.AddrPort `json:"address"`
	Name     string         `json:"name"`
	Weight   int            `json:"weight"`
	Priority int            `json:"priority"`
}

// dnsKey identifies a result. Other name servers may have another zone with the same name.
func dnsKey(p *plan.Plan, query, resolver string) string {
	return query + " nameservers=" + strings.Join(p.Resolvers[resolver].Nameservers, ",")
}

func newDNSResults(loop *control.Loop, view func() *View) *dnsResults {
	r := &dnsResults{loop: loop, view: view, lookedUp: make(chan struct{}, 1)}
	r.latest.Store(new(savedDNS))
	return r
}

// start reads the file and keeps it current. It renames an unusable file. If the file is usable, stopWaiting is called
// on the control goroutine after dnsPatience.
func (r *dnsResults) start(stateDir string, stopWaiting func()) {
	if stateDir == "" {
		return
	}
	r.path = filepath.Join(stateDir, DNSResultsFile)
	switch saved, err := readDNSResults(r.path); {
	case err == nil:
		r.latest.Store(saved)
		time.AfterFunc(dnsPatience, func() { r.loop.Call(stopWaiting) })
	case !errors.Is(err, fs.ErrNotExist):
		aside, renameErr := statefile.SetAside(r.path, time.Now())
		r.loop.Log.Error("cannot read saved DNS results; waiting for DNS",
			"file", r.path, "renamed", aside, "error", errors.Join(err, renameErr))
	}
	r.loop.Go(r.saveLoop)
}

func readDNSResults(path string) (*savedDNS, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	saved := new(savedDNS)
	if err := packed.Unmarshal(data, maxDNSResultsJSON, saved); err != nil {
		return nil, err
	}
	if saved.Format != dnsResultsFormat {
		return nil, fmt.Errorf("its format is %d, not %d", saved.Format, dnsResultsFormat)
	}
	for key, result := range saved.Results {
		if slices.ContainsFunc(result.Servers, func(s dnsServer) bool { return !s.Address.IsValid() }) {
			return nil, fmt.Errorf("a server of %q has no address", key)
		}
	}
	return saved, nil
}

// noteLookup schedules saving after a source's result has been published.
func (r *dnsResults) noteLookup(s *source) {
	if s.resolver == nil {
		return
	}
	select {
	case r.lookedUp <- struct{}{}:
	default:
	}
}

// saveLoop writes the file after lookups, and when the loop is closed. In an upgrade, only the serving process writes.
func (r *dnsResults) saveLoop() {
	loop := r.loop
	ctx := loop.Context()
	sameServers := func(a, b dnsResult) bool { return slices.Equal(a.Servers, b.Servers) }
	written := r.latest.Load()
	var writtenAt time.Time
	var unsaved, failing bool
	for stopping := false; !stopping; {
		if !unsaved {
			select {
			case <-r.lookedUp:
			case <-ctx.Done():
			}
		}
		stopping = backoff.Sleep(ctx, minDNSSaveInterval) != nil
		current := r.latest.Load().updated(r.view(), time.Now())
		r.latest.Store(current)
		unsaved = !maps.EqualFunc(current.Results, written.Results, sameServers)
		aged := len(current.Results) > 0 && (stopping || time.Since(writtenAt) >= maxDNSSaveInterval)
		if (!unsaved && !aged) || !loop.Phase().Serving() {
			continue
		}
		err := r.write(current)
		if err == nil {
			written, writtenAt = current, time.Now()
			unsaved = false
		} else if !failing {
			loop.Log.Error("cannot save DNS results, so a restart during a DNS outage would lose servers; "+
				"free disk space or make the directory writable", "file", r.path, "error", err)
		}
		failing = err != nil
	}
}

func (r *dnsResults) write(saved *savedDNS) error {
	if err := os.MkdirAll(filepath.Dir(r.path), 0o700); err != nil {
		return err
	}
	return packed.WriteFile(r.path, saved)
}

// updated returns a copy with the results in a view. A source that has had no response keeps its saved result.
func (saved *savedDNS) updated(v *View, now time.Time) *savedDNS {
	results := make(map[string]dnsResult, len(saved.Results))
	for key, result := range saved.Results {
		if now.Sub(result.Used) <= dnsRetention {
			results[key] = result
		}
	}
	for _, s := range v.Sources {
		if s.dnsQuery == "" {
			continue
		}
		key := dnsKey(v.Plan, s.dnsQuery, s.Resolver)
		result := results[key]
		if !s.Status.Answered.IsZero() {
			result = dnsResult{Answered: s.Status.Answered}
		}
		if s.Status.Counters.OK > 0 { // until then, the endpoints may be inherited from another source
			for _, e := range s.Endpoints {
				result.Servers = append(result.Servers, dnsServer{e.Addr, e.Name, e.Weight, e.Priority})
			}
		}
		result.Used = now
		results[key] = result
	}
	maps.DeleteFunc(results, func(_ string, result dnsResult) bool { return len(result.Servers) == 0 })
	return &savedDNS{dnsResultsFormat, results}
}

// find returns the saved result of a source.
func (r *dnsResults) find(active *plan.Plan, s *source, now time.Time) (dnsResult, bool) {
	saved, ok := r.latest.Load().Results[dnsKey(active, s.plan.DNSQuery(), s.plan.Resolver)]
	return saved, ok && now.Sub(saved.Used) <= dnsRetention
}
