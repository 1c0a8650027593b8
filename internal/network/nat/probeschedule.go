package nat

// servicesPerRound limits the routine probes, so that their cost does not grow with the configuration.
const servicesPerRound = 10

// probeSchedule chooses the services that each round probes.
type probeSchedule struct {
	first        int            // index of the service whose routine probe is next
	rulesVersion int            // at the last round
	turns        map[string]int // how often each service was chosen
}

// next returns all services if the firewall's rules may have changed. Otherwise it returns the urgent services, and
// some others in turn, because routes, ipsets and programs can block packets without a change of the rules.
func (p *probeSchedule) next(all []Service, rulesVersion int, urgent func(Service) bool) (due []Service) {
	if p.turns == nil {
		p.turns = make(map[string]int)
	}
	for i := range all {
		s := all[(p.first+i)%len(all)]
		if i < servicesPerRound || rulesVersion != p.rulesVersion || urgent(s) {
			due = append(due, s)
			p.turns[s.Name]++
		}
	}
	if len(all) > servicesPerRound {
		p.first = (p.first + servicesPerRound) % len(all)
	}
	p.rulesVersion = rulesVersion
	return due
}
