package discovery

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/upstream"
)

// udpRepeats is how many further lookups over UDP must agree with a smaller result if TCP is not available.
const udpRepeats = 2

var errPartial = errors.New("responses over UDP have only a part of the records")

// confirmer checks changed results that were received over UDP. They may be forged, and some name servers, such as
// Consul, omit records without setting the truncation bit.
type confirmer struct {
	partial bool // a result over UDP was incomplete, and none has had all endpoints since
}

// lookup looks up a name, and confirms the result if its endpoints differ from those in h.
func (c *confirmer) lookup(ctx context.Context, h *endpointHold, look lookupFunc) lookupResult {
	avoid := h.emptyServer()
	f := look(ctx, lookupOptions{avoid: avoid})
	if f.outcome != OK || f.reliable {
		return f
	}
	smaller := h.needsConfirmation(f)
	if !smaller && !h.hasNew(f) {
		c.partial = false
		return f
	}
	overTCP := look(ctx, lookupOptions{reliable: true, avoid: avoid})
	if overTCP.outcome == OK || (overTCP.outcome == Empty && smaller) {
		c.partial = len(overTCP.set) > len(f.set)
		return overTCP
	}
	repeats := 1 // nothing is removed, but a partial result must not last for its TTL
	if smaller {
		repeats = udpRepeats
	}
	for ; repeats > 0 && !c.partial; repeats-- {
		again := look(ctx, lookupOptions{repeat: true, avoid: avoid})
		if again.outcome != OK {
			f.err = joinErrors(f.err, again.err)
			return f
		}
		c.partial = hasOthers(again.set, f.set)
		f.unknown = unionOf(f.unknown, again.unknown)
	}
	if c.partial {
		f.err = joinErrors(f.err, errPartial, overTCP.err)
	}
	f.reliable = !c.partial
	return f
}

// hasOthers reports whether set has an address that known lacks.
func hasOthers(set, known []upstream.Endpoint) bool {
	has := make(map[netip.AddrPort]bool, len(known))
	for _, e := range known {
		has[e.Addr] = true
	}
	return slices.ContainsFunc(set, func(e upstream.Endpoint) bool { return !has[e.Addr] })
}

func unionOf(a, b map[string]bool) map[string]bool {
	all := make(map[string]bool)
	maps.Copy(all, a)
	maps.Copy(all, b)
	return all
}
