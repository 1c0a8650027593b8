package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/appproto"
	"github.com/weirlb/weir/upstream"
)

// recognition is what the configuration contributes to recognizing the application protocol of a pool. The servers
// contribute their ports when they enter the pool, so their source does not matter.
type recognition struct {
	network          string // empty for HTTP
	check            string // type of the health check
	defaultResponses bool   // the protocol decides how many responses end a flow
	hrw, hrwIfMySQL  bool   // see config.Config.DefaultsToHRW
}

// Recognize returns the application protocol of the pool while it has some servers.
func (p *Pool) Recognize(servers []upstream.Endpoint) *appproto.Protocol {
	var ports []uint16
	for _, e := range servers {
		ports = append(ports, e.Addr.Port())
	}
	for _, s := range p.Sources {
		if s.Host != nil { // known before the first lookup
			ports = append(ports, s.Host.Options.Port)
		}
	}
	return appproto.Recognize(p.recognition.network, p.recognition.check, ports)
}

// OptionsFor returns the options of the pool, with the defaults of a protocol.
func (p *Pool) OptionsFor(protocol *appproto.Protocol) upstream.Options {
	o := *p.Options
	o.MySQL = protocol == appproto.MySQL
	o.Postgres = protocol == appproto.Postgres
	o.Database = protocol.Database
	o.DNS = slices.Contains(appproto.DNS.Checks, p.recognition.check)
	if p.recognition.hrw || (p.recognition.hrwIfMySQL && o.MySQL) {
		o.Strategy = upstream.HRW
	}
	if p.recognition.defaultResponses {
		o.Responses = max(o.Responses, protocol.Responses)
		o.ResponsesToDNS = o.Responses > 0
	}
	return o
}

// CheckFor returns the health check for servers with a protocol, or nil.
func (p *Pool) CheckFor(protocol *appproto.Protocol) *HealthCheck {
	if p.Check != nil && p.Check.variants[protocol.DefaultCheck] != nil {
		return p.Check.variants[protocol.DefaultCheck]
	}
	return p.Check
}

// checkVariants compiles an implied check once for each protocol that has its own default.
func (c *compiler) checkVariants(at string, h config.HealthCheck, o *upstream.Options) map[string]*HealthCheck {
	variants := make(map[string]*HealthCheck)
	for _, protocol := range appproto.All {
		h.Type = protocol.DefaultCheck
		if h.Type != "" {
			variants[h.Type] = c.check(at, &h, o.ProxyProtocol)
			variants[h.Type].setSource(o.Source)
		}
	}
	return variants
}

// SplitsClients reports whether the connections of one client can reach several of the servers.
func (p *Pool) SplitsClients(servers []upstream.Endpoint) bool {
	o := p.OptionsFor(p.Recognize(servers))
	sticks := (o.Strategy.Hashes() || p.StickTable != "") && o.HashKey == upstream.SourceIP
	if sticks || p.Standby != nil || (p.Check != nil && p.Check.Params.Role.Want == health.Primary) {
		return false
	}
	tiers := make(map[int]bool)
	for _, e := range servers {
		if e.Weight == 0 {
			continue
		}
		if tiers[e.Priority] {
			return true
		}
		tiers[e.Priority] = true
	}
	return false
}

// Hazard is a setting that does not suit the protocol of a pool.
type Hazard struct{ Text, Fix string }

// Hazards returns the warnings that package config would give if the discovered servers of a service were listed.
func (p *Plan) Hazards(service ServiceKey, servers []upstream.Endpoint) (all []Hazard) {
	pool := p.Pool(service)
	protocol := pool.Recognize(servers)
	if len(pool.Sources) == 0 || !protocol.Database {
		return nil
	}
	otherPort := slices.ContainsFunc(servers, func(e upstream.Endpoint) bool { return e.CheckPort != 0 })
	if !otherPort && pool.CheckFor(protocol).harms(protocol) {
		all = append(all, Hazard{protocol.WithoutLogin, "write healthCheck.type: " + protocol.DefaultCheck})
	}
	switch {
	case !pool.SplitsClients(servers):
	case protocol == appproto.MySQL:
		all = append(all, Hazard{appproto.MySQLCancels, appproto.UseHash})
	case protocol == appproto.MongoDB:
		all = append(all, Hazard{appproto.MongoDBCursors, appproto.UseHash})
	case protocol == appproto.Postgres:
		for name, e := range p.Entrypoints {
			if k := e.Kernel; k != nil && k.Service == service && !k.Auto {
				all = append(all, Hazard{fmt.Sprintf(appproto.PostgresCancels, name), appproto.UseHash})
			}
		}
	}
	at := "tcp.services." + service.Name + "."
	return slices.DeleteFunc(all, func(h Hazard) bool {
		given := func(w config.Problem) bool { return w.Message == h.Text && strings.HasPrefix(w.Path, at) }
		return slices.ContainsFunc(p.Warnings, given)
	})
}

// harms reports whether servers with a protocol log or punish the check, which may be nil.
func (c *HealthCheck) harms(protocol *appproto.Protocol) bool {
	if c == nil || c.Kind != "tcp" || c.Params.Port != 0 || protocol.WithoutLogin == "" {
		return false
	}
	return protocol.NeedsLogin || len(c.Params.Exchange.Send)+len(c.Params.Steps) == 0
}
