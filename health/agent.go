package health

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/upstream"
)

// Agent configures the polling of an agent on the server, with HAProxy's agent protocol.
type Agent struct {
	Port     uint16
	Send     []byte
	Interval time.Duration // default Options.Interval
	Source   netip.Addr    // as in Params
	Strict   bool          // ignore what HAProxy ignores in a response
}

// AgentState is the sum of an agent's responses: each setting stays until the agent changes it.
type AgentState struct {
	Down           string `json:"down,omitempty"` // the response that has marked the server as down
	Drain          bool   `json:"drain,omitempty"`
	Maintenance    bool   `json:"maintenance,omitempty"`
	HasPercent     bool   `json:"hasPercent,omitempty"`
	Percent        int    `json:"percent,omitempty"` // of the configured weight
	HasWeight      bool   `json:"hasWeight,omitempty"`
	Weight         int    `json:"weight,omitempty"` // replaces the configured weight
	HasLimit       bool   `json:"hasLimit,omitempty"`
	MaxConnections int    `json:"maxConnections,omitempty"` // 0 means no limit
}

const (
	maxAgentResponse = 1 << 10 // bytes
	maxAgentPercent  = 25600
)

var errAgentDown = errors.New("the agent has marked the server as down")

// apply returns the state after a response. It ignores unknown words, and fails if there are no others.
func (s AgentState) apply(response string) (AgentState, error) {
	words, _, _ := strings.Cut(strings.ToLower(response), "#")
	known := false
	for word := range strings.FieldsSeq(strings.ReplaceAll(words, ",", " ")) {
		switch word {
		case "up":
			s.Down = ""
		case "down", "fail", "stopped":
			s.Down = response
		case "ready", "drain", "maint":
			s.Drain, s.Maintenance = word == "drain", word == "maint"
		default:
			if !s.applyNumber(word) {
				continue
			}
		}
		known = true
	}
	if !known && strings.TrimSpace(words) != "" {
		return s, errors.New("the response has no word of the agent protocol")
	}
	return s, nil
}

// applyNumber applies a word such as 75%, weight:75%, weight:3 or maxconn:30, and reports whether it is valid.
func (s *AgentState) applyNumber(word string) bool {
	if text, ok := strings.CutPrefix(word, "maxconn:"); ok {
		n, err := strconv.ParseUint(text, 10, 31)
		if err == nil {
			s.HasLimit, s.MaxConnections = true, int(n)
		}
		return err == nil
	}
	text, named := strings.CutPrefix(word, "weight:")
	text, relative := strings.CutSuffix(text, "%")
	n, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || n < 0 || math.IsNaN(n):
		return false
	case relative:
		s.HasPercent, s.Percent = true, int(math.Ceil(min(n, maxAgentPercent)))
		s.HasWeight, s.Weight = false, 0
	case named:
		s.HasWeight, s.Weight = true, int(math.Ceil(min(n, upstream.MaxWeight)))
		s.HasPercent, s.Percent = false, 0
	}
	return relative || named
}

// ask returns the first line of the agent's response.
func (a *Agent) ask(ctx context.Context, server netip.AddrPort) (line string, err error) {
	if _, ok := upstream.UnixPath(server); ok {
		return "", errors.New("the server has no IP address")
	}
	agent := target{port: a.Port, local: netip.AddrPortFrom(a.Source, 0)}
	err = agent.runTCP(ctx, server, func(conn net.Conn) (err error) {
		if len(a.Send) > 0 {
			if err := write(conn, "the request", a.Send); err != nil {
				return err
			}
		}
		line, err = readAgentLine(bufio.NewReaderSize(conn, maxAgentResponse))
		if err == errUnterminated && !a.Strict {
			return nil
		}
		return err
	})
	if a.Strict {
		line = strictWords(line)
	}
	return line, err
}

// strictWords removes the words that contain a fraction or #. A comment stays.
func strictWords(line string) string {
	var kept []string
	inComment := false
	for word := range strings.FieldsSeq(strings.ReplaceAll(line, ",", " ")) {
		inComment = inComment || word[0] == '#'
		if inComment || !strings.ContainsAny(word, "#.") {
			kept = append(kept, word)
		}
	}
	return strings.Join(kept, " ")
}

var errUnterminated = errors.New("the response does not end with a line break")

func readAgentLine(r io.ByteReader) (string, error) {
	var line []byte
	for len(line) <= maxAgentResponse {
		c, err := r.ReadByte()
		if err == io.EOF {
			return string(line), errUnterminated
		}
		if c == '\r' || c == '\n' {
			return string(line), nil
		}
		if err != nil {
			return "", fmt.Errorf("read the response: %w", reason(err))
		}
		line = append(line, c)
	}
	return "", fmt.Errorf("the response is longer than %d bytes", maxAgentResponse)
}

// agentPoller polls the agent of a checker's server, regardless of the checker's schedule.
type agentPoller struct {
	checker  *Checker
	state    atomic.Pointer[AgentState]
	onChange func()
	failing  bool // the last poll has failed
}

func newAgentPoller(c *Checker) *agentPoller {
	p := &agentPoller{checker: c, onChange: func() {}}
	p.state.Store(new(AgentState))
	return p
}

// start polls until ctx ends. For a new server it waits for the first poll, so that the server does not come up before
// its agent can drain it.
func (p *agentPoller) start(ctx context.Context) (wait func()) {
	o, polled := p.checker.options, make(chan struct{})
	var running sync.WaitGroup
	round := func(force bool) {
		contain(p.checker.backend.Addr(), func() {
			if p.poll(ctx) || force {
				p.onChange()
			}
		})
	}
	running.Go(func() {
		round(true) // the previous checker may have stopped before it reported its last change
		close(polled)
		for backoff.Sleep(ctx, jitter(positive(o.Agent.Interval, o.Interval), o.Jitter, rand.Float64())) == nil {
			round(false)
		}
	})
	if p.checker.Status().At.IsZero() {
		<-polled
	}
	return running.Wait
}

// poll asks the agent once. An agent that does not respond changes nothing.
func (p *agentPoller) poll(ctx context.Context) (changed bool) {
	c, before := p.checker, *p.state.Load()
	after := before
	err := containProbe(c.backend.Addr(), func() error {
		ctx, cancel := context.WithTimeout(ctx, c.options.Timeout)
		defer cancel()
		response, err := c.options.Agent.ask(ctx, c.backend.Addr())
		if err == nil {
			after, err = before.apply(response)
		}
		return err
	})
	if err != nil && !p.failing && ctx.Err() == nil && c.onWarn != nil {
		c.onWarn(Status{Warning: fmt.Sprintf("cannot poll the agent, so its last settings stay: %v", err)})
	}
	p.failing = err != nil
	p.state.Store(&after)
	if (before.Down == "") != (after.Down == "") {
		c.ProbeSoon(0)
	}
	return after != before
}

// override returns the result of a probe, or an error if the agent has marked the server as down. p may be nil.
func (p *agentPoller) override(result error) error {
	if p == nil || errors.As(result, new(*RoleError)) {
		return result
	}
	if down := p.state.Load().Down; down != "" {
		return fmt.Errorf("%w: %s", errAgentDown, quoted(down))
	}
	return result
}
