package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// In these tests node A decides, in a cluster with B to E. B, C and D are assigned to probe the backend, unless a test
// says otherwise.

// live returns these members, with a heartbeat a second ago.
func live(names ...string) Members {
	m := Members{}
	for _, name := range names {
		m[name] = Member{Boot: 7, Heard: after(-time.Second), Confirmed: after(-time.Second)}
	}
	return m
}

// with returns the members with one of them changed.
func (m Members) with(name string, change func(*Member)) Members {
	member := m[name]
	change(&member)
	m[name] = member
	return m
}

// vote returns a valid report that came a minute ago, so that it causes no extra probe.
func vote(observer string, s State) Vote {
	return Vote{Observer: observer, Boot: 7, At: after(-time.Minute),
		Report: Report{State: s, Age: time.Second, For: time.Minute}}
}

// with returns the vote with a change.
func (v Vote) with(change func(*Vote)) Vote {
	change(&v)
	return v
}

func receivedNow(v Vote) Vote { return v.with(func(v *Vote) { v.At = start }) }

// Observations of this node, all of a second ago. A node that is not assigned to probe has no Probe state.
func ownProof() Observations {
	return Observations{Probe: Down, Probed: after(-time.Second), ProbeFailed: true}
}
func ownFailure() Observations { return Observations{Probed: after(-time.Second), ProbeFailed: true} }
func ownSuccess() Observations { return Observations{Probed: after(-time.Second)} }

// outdated returns observations that no longer count.
func outdated(e Observations) Observations {
	e.Probed = e.Probed.Add(-time.Hour)
	return e
}

var (
	assignedProbers = []string{"B", "C", "D"}
	five            = []string{"A", "B", "C", "D", "E"}
	wasUp           = Decision{State: Up, Since: after(-time.Hour)}
	down1           = []Vote{vote("B", Down)}
	down3           = []Vote{vote("B", Down), vote("C", Down), vote("D", Down)}
	up2             = []Vote{vote("B", Up), vote("C", Up)}
)

// The tests are grouped by the kind of failure.
func TestFailureAnalysis(t *testing.T) {
	wasDown := Decision{State: Down, Since: after(-time.Hour)}
	tests := []struct {
		row, name string
		c         DecisionInput
		want      State
		cause     Cause
		verify    bool
	}{
		{"backend fails", "first report, no failure here yet: extra probe", DecisionInput{
			Last: wasUp, Own: outdated(ownSuccess()), Votes: []Vote{receivedNow(vote("B", Down))}}, Up, Undecided, true},
		{"backend fails", "the extra probe failed: two nodes have seen a failure", DecisionInput{
			Last: wasUp, Own: ownFailure(), Votes: down1}, Down, Corroborated, false},
		{"backend fails", "all others report it, the extra probe has not ended", DecisionInput{
			Last: wasUp, Own: outdated(ownSuccess()), Votes: []Vote{vote("B", Down), vote("C", Down), receivedNow(vote("D", Down))}},
			Up, Undecided, true},
		{"backend fails", "own probes prove it", DecisionInput{Last: wasUp, Own: ownProof()}, Down, OwnFailure, false},
		{"backend fails", "own connections fail", DecisionInput{
			Last: wasUp, Own: Observations{Failures: 3, Failed: after(-time.Second), Probed: after(-time.Second)}},
			Down, OwnFailure, false},
		{"backend fails", "fewer connections than prove it", DecisionInput{
			Last: wasUp, Own: Observations{Failures: 2, Failed: start, Probed: after(-time.Second)}}, Up, Undecided, false},
		{"backend fails", "at most four extra probes per interval", DecisionInput{
			Last: upVerifiedAt(-499 * time.Millisecond), Own: ownSuccess(), Votes: []Vote{receivedNow(vote("B", Down))}},
			Up, OwnSuccess, false},
		{"backend fails", "four extra probes per interval, if reports cause them", DecisionInput{
			Last: upVerifiedAt(-500 * time.Millisecond), Own: ownSuccess(), Votes: []Vote{receivedNow(vote("B", Down))}},
			Up, OwnSuccess, true},
		{"backend fails", "a probe before the report does not replace the extra probe", DecisionInput{
			Last: wasUp, Own: Observations{Probed: after(-time.Millisecond)}, Votes: []Vote{receivedNow(vote("B", Down))}},
			Up, OwnSuccess, true},
		{"backend fails", "a failure causes an extra probe soon", DecisionInput{
			Last: wasUp, Own: Observations{Probed: after(-500 * time.Millisecond), ProbeFailed: true}}, Up, Undecided, true},
		{"backend fails", "but not at once", DecisionInput{
			Last: wasUp, Own: Observations{Probed: after(-499 * time.Millisecond), ProbeFailed: true}}, Up, Undecided, false},
		{"backend fails", "own probes have stopped", DecisionInput{
			Last: wasUp, Own: outdated(ownProof()).probedRecently()}, Up, Undecided, true},

		{"backend fails", "others repeat a report from before the last success: extra probe", DecisionInput{
			Last: wasUp, Own: Observations{Probed: after(-5 * time.Second)}, Worked: after(-5 * time.Second), Votes: down3},
			Up, Undecided, true},
		{"backend fails", "the last success is not old yet", DecisionInput{
			Last: wasUp, Own: Observations{Probed: after(-4 * time.Second)}, Worked: after(-4 * time.Second), Votes: down3},
			Up, OwnSuccess, false},

		{"backend recovers", "another node reports it: extra probe", DecisionInput{
			Last: wasDown, Own: ownFailure(), Votes: []Vote{receivedNow(vote("B", Up))}}, Down, Undecided, true},
		{"backend recovers", "the extra probe succeeded", DecisionInput{
			Last: wasDown, Own: ownSuccess(), Votes: up2}, Up, OwnSuccess, false},

		{"only A cannot reach the backend", "down for A", DecisionInput{
			Last: wasUp, Own: ownProof(), Votes: up2}, Down, OwnFailure, false},
		{"only A cannot reach the backend", "a single failure of A", DecisionInput{
			Last: wasUp, Own: ownFailure(), Votes: up2}, Up, Undecided, true},
		{"only A cannot reach the backend", "A probes again", DecisionInput{
			Last: wasDown, Own: Observations{Probe: Down, Probed: after(-2 * time.Second), ProbeFailed: true},
			Votes: up2}, Down, OwnFailure, true},
		{"only A cannot reach the backend", "two failed extra probes prove nothing", DecisionInput{
			Last: wasUp, Own: ownFailure().withStreak(2), Votes: up2}, Up, Undecided, true},
		{"only A cannot reach the backend", "three do", DecisionInput{
			Last: wasUp, Own: ownFailure().withStreak(3), Votes: up2}, Down, OwnFailure, false},

		{"cluster network down, backends reachable", "members failed: their reports have no effect", DecisionInput{
			Last: wasUp, Members: live("A"), Probers: []string{"A"}, Own: ownFailure(), Votes: down3}, Up, Undecided, true},
		{"cluster network down, backends reachable", "members silent, not failed yet: no effect either", DecisionInput{
			Last: wasUp, Members: live("A").with("B", silentFor(6*time.Second)), Votes: down1, Own: ownFailure()},
			Up, Undecided, true},
		{"cluster network down, backends reachable", "last reports count for five seconds", DecisionInput{
			Last: wasUp, Members: live("A").with("B", silentFor(5*time.Second)), Votes: down1, Own: ownFailure()},
			Down, Corroborated, false},
		{"cluster network down, backends reachable", "A decides by its own probes", DecisionInput{
			Last: wasUp, Members: live("A"), Probers: []string{"A"}, Own: ownProof()}, Down, OwnFailure, false},
		{"cluster network down, backends reachable", "reported down before: stays down without new observations", DecisionInput{
			Last: wasDown, Members: live("A"), Probers: []string{"A"}, Votes: down3}, Down, Undecided, true},
		{"cluster network down, backends reachable", "own success: up", DecisionInput{
			Last: wasDown, Members: live("A"), Probers: []string{"A"}, Votes: down3, Own: ownSuccess()},
			Up, OwnSuccess, false},
		{"packet loss in one direction", "records arrive without heartbeats: extra probe only", DecisionInput{
			Last: wasUp, Members: live(five...).with("B", silentFor(0)), Own: ownFailure(), Votes: []Vote{receivedNow(vote("B", Down))}},
			Up, Undecided, true},

		{"restarted backend", "up at once", DecisionInput{
			Last: Decision{State: Down, Since: start}, Own: ownSuccess()}, Up, OwnSuccess, false},

		{"wrong reports", "all down, works here", DecisionInput{
			Last: wasUp, Own: ownSuccess(), Votes: down3}, Up, OwnSuccess, false},
		{"wrong reports", "all down, connections work", DecisionInput{
			Last: wasUp, Own: Observations{Served: after(-time.Second)}, Votes: down3}, Up, OwnSuccess, true},
		{"wrong reports", "all up, fails here", DecisionInput{
			Last: wasUp, Own: ownProof(), Votes: up2}, Down, OwnFailure, false},
		{"wrong reports", "reported down before the last success here, and one probe is lost", DecisionInput{
			Last: wasUp, Own: ownFailure(), Worked: after(-30 * time.Second), Votes: down3}, Up, Undecided, true},
		{"wrong reports", "reported down again after the last success here", DecisionInput{
			Last: wasUp, Own: ownFailure(), Worked: after(-90 * time.Second), Votes: down1}, Down, Corroborated, false},

		{"restart", "nothing known", DecisionInput{}, Unknown, Undecided, false},
		{"restart", "others report it: extra probe", DecisionInput{Votes: up2}, Unknown, Undecided, true},
		{"restart", "reports of an earlier boot", DecisionInput{
			Last: wasUp, Own: ownFailure(), Votes: []Vote{vote("B", Down).with(fromOldBoot), vote("C", Down).with(fromOldBoot)}},
			Up, Undecided, true},

		{"overloaded member", "its reports do not count", DecisionInput{
			Last: wasUp, Own: ownFailure(), Members: live(five...).with("B", selfDoubting), Votes: down1},
			Up, Undecided, true},
		{"overloaded member", "nor reports made while overloaded", DecisionInput{
			Last: wasUp, Own: ownFailure(), Votes: []Vote{vote("B", Down).with(withDoubt)}}, Up, Undecided, true},
		{"overloaded member", "nor reports based on old probes", DecisionInput{
			Last: wasUp, Own: ownFailure(), Votes: []Vote{vote("B", Down).with(withOldProbe)}}, Up, Undecided, true},
		{"most backends fail at once", "one failure is not enough", DecisionInput{
			Last: wasUp, Own: ownFailure(), Burst: true, Votes: down3}, Up, Undecided, true},
		{"most backends fail at once", "proof is", DecisionInput{
			Last: wasUp, Own: ownFailure().withStreak(3), Burst: true, Votes: down3}, Down, OwnFailure, false},

		{"operator", "drained, and up", DecisionInput{Last: wasUp, Own: ownSuccess(), Drained: true}, Up, OwnSuccess, false},

		{"report of an unassigned member", "counts, too", DecisionInput{
			Last: wasUp, Own: ownFailure(), Votes: []Vote{vote("E", Down)}}, Down, Corroborated, false},
		{"report of an unassigned member", "without a probe it is only a hint", DecisionInput{
			Last: wasUp, Own: ownFailure(), Votes: []Vote{vote("E", Down).with(withoutProbe)}}, Up, Undecided, true},
	}
	for _, tt := range tests {
		t.Run(tt.row+"/"+tt.name, func(t *testing.T) {
			if tt.c.Members == nil {
				tt.c.Members = live(five...)
			}
			if tt.c.Probers == nil {
				tt.c.Probers = assignedProbers
			}
			v := Decide(tt.c, Options{}, start)
			if v.State != tt.want || v.Cause != tt.cause || v.Verify != tt.verify || v.Drained != tt.c.Drained {
				t.Errorf("%s (cause %d, drained %t, verify %t): %s; want %s (cause %d, verify %t)\n%s",
					v.State, v.Cause, v.Drained, v.Verify, v.Reason(start), tt.want, tt.cause, tt.verify,
					strings.Join(tt.c.Explain(Options{}, start), "\n"))
			}
			if v.Serves() != (tt.want != Down && !tt.c.Drained) {
				t.Errorf("serves: %t", v.Serves())
			}
		})
	}
}

// upVerifiedAt returns the decision up of a node whose last extra probe, caused by others, was at a time.
func upVerifiedAt(at time.Duration) Decision {
	v := wasUp
	v.Looked = after(at)
	return v
}

// probedRecently returns outdated observations with a probe that came after all reports but has no result that counts,
// so the reports cause no extra probe.
func (e Observations) probedRecently() Observations {
	e.Probed = after(-5 * time.Second)
	return e
}

// withStreak returns the observations with n probes in a row that ended alike.
func (e Observations) withStreak(n int) Observations {
	e.Streak = n
	return e
}

func silentFor(d time.Duration) func(*Member) {
	return func(m *Member) {
		*m = Member{Boot: 7}
		if d > 0 {
			m.Heard, m.Confirmed = after(-d), after(-d)
		}
	}
}

func selfDoubting(m *Member) { m.Doubt = Late }
func withDoubt(v *Vote)      { v.Doubt = MostFailed }
func withOldProbe(v *Vote)   { v.Age = 5 * time.Second }
func withoutProbe(v *Vote)   { v.Age = -1 }
func fromOldBoot(v *Vote)    { v.Boot = 6 }

// Reports by another probe definition do not count, and the difference is detected.
func TestFailureAnalysisConfigDiffers(t *testing.T) {
	here, there := HealthKey(1, SpecOf("tcp")), HealthKey(1, SpecOf("http /healthz"))
	r := NewReplica("A", 1)
	var records []Record
	for _, name := range assignedProbers {
		r.Join(name, 7)
		records = append(records, Record{Key: there, Observer: name, Version: Version{7, 1}, Value: vote(name, Down).Append(nil)})
	}
	r.Receive(Message{From: "B", Cells: records}, start)
	if votes := r.Store().Votes(here); len(votes) > 0 {
		t.Errorf("reports by another probe definition count: %v", votes)
	}
	if votes := r.Store().Votes(there); len(votes) != 3 {
		t.Errorf("%d reports under their own key", len(votes))
	}
	if d := cmp.Diff(assignedProbers, r.Store().OtherProbes(here, r.Members())); d != "" {
		t.Errorf("members with another probe definition (-want +got):\n%s", d)
	}
	r.Join("B", 8) // B has restarted, and may now use the same probe definition
	if d := cmp.Diff(assignedProbers[1:], r.Store().OtherProbes(here, r.Members())); d != "" {
		t.Errorf("after a restart (-want +got):\n%s", d)
	}
	if others := r.Store().OtherProbes(there, r.Members()); others != nil {
		t.Errorf("%v differ from themselves", others)
	}
}

func drawTime(t *rapid.T, name string) time.Time {
	if rapid.IntRange(0, 4).Draw(t, name+" never") == 0 {
		return time.Time{}
	}
	return after(-time.Duration(rapid.IntRange(0, 10_000).Draw(t, name)) * time.Millisecond)
}

func drawObservations(t *rapid.T) Observations {
	e := Observations{
		Probe:  State(rapid.IntRange(0, 2).Draw(t, "probe")),
		Probed: drawTime(t, "probed"), ProbeFailed: rapid.Bool().Draw(t, "failed"),
		Streak:   rapid.IntRange(0, 5).Draw(t, "streak"),
		Failures: rapid.IntRange(0, 5).Draw(t, "failures"), Served: drawTime(t, "served"),
	}
	if e.Failures > 0 {
		e.Failed = drawTime(t, "failure")
	}
	return e
}

// drawInput draws any input: members that are alive, silent, doubtful or absent, and reports of every kind.
func drawInput(t *rapid.T) DecisionInput {
	c := DecisionInput{Own: drawObservations(t), Members: Members{"A": {Boot: 7}}, Drained: rapid.Bool().Draw(t, "drained")}
	for _, name := range five[1:] {
		if rapid.IntRange(0, 4).Draw(t, name+" is there") > 0 {
			c.Members[name] = Member{Boot: rapid.Uint64Range(6, 8).Draw(t, "boot"), Confirmed: drawTime(t, "confirmed"),
				Doubt: SelfDoubt(rapid.IntRange(0, 1).Draw(t, "doubt"))}
		}
		if rapid.IntRange(0, 4).Draw(t, name+" reports") > 0 {
			v := vote(name, State(rapid.IntRange(0, 2).Draw(t, "state")))
			v.At = after(-time.Duration(rapid.IntRange(0, 20_000).Draw(t, "at")) * time.Millisecond)
			v.Age = time.Duration(rapid.IntRange(-1, 6).Draw(t, "age")) * time.Second
			c.Votes = append(c.Votes, v)
		}
	}
	c.Probers = Probers(BackendID(rapid.Uint64().Draw(t, "id")), c.Members.Names(), 3)
	c.Last = Decision{State: State(rapid.IntRange(0, 2).Draw(t, "last")), Since: after(-time.Minute)}
	c.Worked, c.Burst = drawTime(t, "worked"), rapid.Bool().Draw(t, "burst")
	return c
}

// These hold for every decision, whatever the input.
func TestDecideInvariants(t *testing.T) {
	o := Options{}.withDefaults()
	invariants := []struct {
		name  string
		check func(t *rapid.T, c DecisionInput, v Decision)
	}{
		{"a backend that works here does not go down because of reports", func(t *rapid.T, c DecisionInput, v Decision) {
			if c.Own.lastSucceeded(o, start) && !c.Own.provesDown(o, start) && c.Last.State != Down && v.State == Down {
				t.Fatalf("down: %s", v.Reason(start))
			}
		}},
		{"nor does one that has not failed here", func(t *rapid.T, c DecisionInput, v Decision) {
			if c.Own.failure().IsZero() && !c.Own.provesDown(o, start) && c.Last.State != Down && v.State == Down {
				t.Fatalf("down: %s", v.Reason(start))
			}
		}},
		{"a backend that works here is up", func(t *rapid.T, c DecisionInput, v Decision) {
			if c.Own.lastSucceeded(o, start) && !c.Own.provesDown(o, start) && v.State != Up {
				t.Fatalf("%s: %s", v.State, v.Reason(start))
			}
		}},
		{"own proof wins at once", func(t *rapid.T, c DecisionInput, v Decision) {
			if c.Own.provesDown(o, start) && v.State != Down {
				t.Fatalf("%s: %s", v.State, v.Reason(start))
			}
		}},
		{"reports of silent members have no effect", func(t *rapid.T, c DecisionInput, v Decision) {
			counting := slices.DeleteFunc(slices.Clone(c.Votes), func(v Vote) bool {
				m, ok := c.Members[v.Observer]
				return !ok || m.Boot != v.Boot || m.Confirmed.IsZero() || start.Sub(m.Confirmed) > MaxSilence
			})
			c.Votes = counting
			if without := Decide(c, Options{}, start); without.State != v.State {
				t.Fatalf("%s, but %s without the reports that have no effect", v.State, without.State)
			}
		}},
		{"an operator wins", func(t *rapid.T, c DecisionInput, v Decision) {
			if c.Drained && (v.Serves() || v.Reason(start) != "drained by an operator") {
				t.Fatalf("drained, but: %s", v.Reason(start))
			}
		}},
		{"a decision has one state, a reason and a line for each report", func(t *rapid.T, c DecisionInput, v Decision) {
			if v.State > Down || v.Reason(start) == "" || len(c.Explain(Options{}, start)) != len(c.Votes) {
				t.Fatalf("state %d: %s", v.State, v.Reason(start))
			}
			if (v.State != c.Last.State && v.Since != start) || (v.State == c.Last.State && v.Since != c.Last.Since) {
				t.Fatalf("%s since %s, was %s since %s", v.State, v.Since, c.Last.State, c.Last.Since)
			}
		}},
	}
	for _, tt := range invariants {
		t.Run(tt.name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				c := drawInput(t)
				tt.check(t, c, Decide(c, Options{}, start))
			})
		})
	}
}

func TestReasons(t *testing.T) {
	tests := []struct {
		v    Decision
		want string
	}{
		{Decision{}, "not checked yet"},
		{Decision{State: Up, Up: 2, Down: 1}, "was up when last checked here; of its other probers 2 report it up, 1 down"},
		{Decision{State: Down, Cause: OwnFailure}, "health checks fail on this node"},
		{Decision{State: Down, Cause: Corroborated}, "another node reports it down, and a health check or connection has failed on this node"},
		{Decision{State: Up, Cause: OwnSuccess}, "health checks pass on this node"},
		{Decision{State: Up, Cause: OwnSuccess, Down: 2},
			"health checks pass on this node, although 2 of the other nodes report it down"},
		{Decision{State: Up, Drained: true}, "drained by an operator"},
	}
	for _, tt := range tests {
		t.Run(tt.want, func(t *testing.T) {
			if got := tt.v.Reason(start); got != tt.want {
				t.Errorf("reason %q", got)
			}
		})
	}
}

func TestExplain(t *testing.T) {
	members := live("A", "B", "C", "D", "E", "F", "G", "I").with("C", selfDoubting).
		with("E", silentFor(9*time.Second)).with("I", silentFor(0)).
		with("G", func(m *Member) { m.Confirmed = after(-time.Minute) })
	c := DecisionInput{Members: members, Worked: after(-time.Second), Votes: []Vote{
		receivedNow(vote("B", Down)), vote("C", Up), vote("D", Down), vote("E", Up), receivedNow(vote("F", Down)),
		vote("G", Up), vote("H", Up), vote("I", Up), vote("B", Up).with(fromOldBoot), vote("B", Down).with(withoutProbe)}}
	want := []string{
		"B: down for 1m0s; report accepted",
		"C: up for 2m0s; ignored: it probes late",
		"D: down for 2m0s; ignored: a later health check on this node passed",
		"E: up for 2m0s; ignored: no heartbeat for 9s",
		"F: down for 1m0s; report accepted",
		"G: up for 2m0s; ignored: its records are incomplete here",
		"H: up for 2m0s; ignored: the node is not alive",
		"I: up for 2m0s; ignored: no heartbeat yet",
		"B: up for 2m0s; ignored: the node has restarted",
		"B: down for 2m0s; a hint only: no recent probe",
	}
	if d := cmp.Diff(want, c.Explain(Options{}, start)); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}
