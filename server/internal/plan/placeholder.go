package plan

import "strings"

// unavailable is the service of the routers that block for a broken router.
const unavailable = "unavailable@internal"

// isolatePlaceholders disconnects the placeholders of undefined and invalid services from their providers. A provider's
// servers arrive before its settings are compiled, and must not get traffic without their role check or TLS.
func isolatePlaceholders(p *Plan) {
	for _, protocol := range []Protocol{HTTP, TCP, UDP} {
		if pool := p.Pool(protocol.Key(unavailable)); pool != nil {
			pool.Sources = nil
		}
	}
	for i := range p.Missing {
		protocol, rest, _ := strings.Cut(p.Missing[i].Awaited(), ".")
		if name, ok := strings.CutPrefix(rest, "services."); ok {
			if pool := p.Pool(Protocol(protocol).Key(name)); pool != nil {
				pool.Sources = nil
			}
		}
	}
}
