package nat

import (
	"net/netip"
	"slices"
	"strings"
	"time"
)

func (f *Forwarder) publishFallbacks() {
	var all []string
	for _, p := range f.hostProblems {
		all = append(all, p.Text)
	}
	if f.loadError != "" {
		all = append(all, f.loadError)
	}
	f.fallbacks.Store(&all)
}

// firstLine shortens the error of a batch, which has a line for each of its messages.
func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}

// hostCheckInterval is how often routing rules are read, and the firewall's ruleset if probing is not possible.
const hostCheckInterval = time.Minute

// checkRoutes logs routing rules that may misroute replies, whenever they change.
func (f *Forwarder) checkRoutes(all []Service, now time.Time) {
	var entrypoints []netip.Addr
	for _, s := range all {
		for i, a := range s.Addrs {
			if !s.Direct && len(s.Targets) > 0 && (i == 0 || a.Addr() != s.Addrs[i-1].Addr()) {
				entrypoints = append(entrypoints, a.Addr())
			}
		}
	}
	if len(entrypoints) == 0 || now.Sub(f.routesChecked) < hostCheckInterval {
		return
	}
	f.routesChecked = now
	if problems := f.kernel.checkSourceRouting(entrypoints); !slices.Equal(problems, f.routeProblems) {
		f.routeProblems = problems
		for _, r := range problems {
			f.log.Warn(r.Text+"; they may be lost", "mend", r.Fix)
		}
	}
}

// logError logs each distinct error once.
func (f *Forwarder) logError(err error) {
	if text := err.Error(); !slices.Contains(f.loggedErrors, text) {
		f.loggedErrors = append(f.loggedErrors, text)
		f.log.Error("the kernel does not forward as configured; weir relays new connections itself", "error", text)
	}
}
