package nat

import (
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// reporter logs why the kernel does not forward as configured, without repeating itself.
type reporter struct {
	log    *slog.Logger
	kernel *kernel

	loggedErrors  []string // since the rules were last loaded
	loadError     string   // of the last attempt to load the rules
	hostProblems  []Problem
	routeProblems []Problem
	routesChecked time.Time                // when the routing rules were last read
	fallbacks     atomic.Pointer[[]string] // for other goroutines
}

// setHostProblems logs the settings of the host that prevent forwarding, whenever they change.
func (r *reporter) setHostProblems(problems []Problem) {
	if slices.Equal(problems, r.hostProblems) {
		return
	}
	r.hostProblems = problems
	r.publishFallbacks()
	for _, p := range problems {
		r.log.Error(p.Text+"; weir relays new connections itself", "mend", p.Fix)
	}
}

// setLoadResult records the result of an attempt to load the rules.
func (r *reporter) setLoadResult(err error) {
	if err != nil {
		r.loadError = firstLine(err) + errorHint(err)
		r.logError(errors.New(r.loadError))
		r.publishFallbacks()
		return
	}
	r.loadError = ""
	r.publishFallbacks()
	if len(r.loggedErrors) > 0 {
		r.log.Info("the kernel forwards connections again")
	}
	r.loggedErrors = nil
}

func (r *reporter) publishFallbacks() {
	var all []string
	for _, p := range r.hostProblems {
		all = append(all, p.Text)
	}
	if r.loadError != "" {
		all = append(all, r.loadError)
	}
	r.fallbacks.Store(&all)
}

// firstLine shortens the error of a batch, which has a line for each of its messages.
func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}

// hostCheckInterval is how often routing rules are read, and the firewall's ruleset if probing is not possible.
const hostCheckInterval = time.Minute

// checkRoutes logs routing rules that may misroute replies, whenever they change.
func (r *reporter) checkRoutes(all []Service, now time.Time) {
	var entrypoints []netip.Addr
	for _, s := range all {
		for i, a := range s.Addrs {
			if !s.Direct && len(s.Targets) > 0 && (i == 0 || a.Addr() != s.Addrs[i-1].Addr()) {
				entrypoints = append(entrypoints, a.Addr())
			}
		}
	}
	if len(entrypoints) == 0 || now.Sub(r.routesChecked) < hostCheckInterval {
		return
	}
	r.routesChecked = now
	if problems := r.kernel.checkSourceRouting(entrypoints); !slices.Equal(problems, r.routeProblems) {
		r.routeProblems = problems
		for _, p := range problems {
			r.log.Warn(p.Text+"; they may be lost", "mend", p.Fix)
		}
	}
}

// logError logs each distinct error once.
func (r *reporter) logError(err error) {
	if text := err.Error(); !slices.Contains(r.loggedErrors, text) {
		r.loggedErrors = append(r.loggedErrors, text)
		r.log.Error("the kernel does not forward as configured; weir relays new connections itself", "error", text)
	}
}
