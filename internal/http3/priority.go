package http3

import (
	"strings"

	"github.com/quic-go/quic-go"
)

// parsePriority parses the value of a Priority field (RFC 9218 section 4), and ignores what is invalid.
func parsePriority(value string) (urgency int8, incremental bool) {
	urgency = 3
	for member := range strings.SplitSeq(value, ",") {
		member, _, _ = strings.Cut(strings.TrimSpace(member), ";")
		switch {
		case member == "i", member == "i=?1", member == "i=?0":
			incremental = member != "i=?0"
		case len(member) == 3 && member >= "u=0" && member <= "u=7":
			urgency = int8(member[2] - '0')
		}
	}
	return urgency, incremental
}

// prioritize sets the priority of a response. Until a client sends a priority, its responses share the connection equally.
func (c *conn) prioritize(s *quic.Stream, value string) {
	if value != "" {
		c.prioritizes.Store(true)
	}
	if c.prioritizes.Load() {
		s.SetPriority(parsePriority(value))
	}
}

// reprioritize handles a PRIORITY_UPDATE frame.
func (c *conn) reprioritize(id quic.StreamID, value string) {
	c.prioritizes.Store(true)
	if q := c.requests.find(id); q != nil {
		c.prioritize(q.quic, value)
	}
}
