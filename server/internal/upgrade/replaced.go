package upgrade

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/account"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/topology"
)

// maxReplaced is the number of replaced processes with connections at which further upgrades are refused.
const maxReplaced = 8

// replacedProcess is an earlier process that still has connections.
type replacedProcess struct {
	link *handover.Link
	last report
}

// report is what a replaced process sends regularly, and once more before it exits.
type report struct {
	Process  admin.OldProcess `json:"process"`
	Counters *admin.State     `json:"counters"` // includes the counters of processes that have exited
	// Replaced lists the processes that the sender has itself replaced. Only the first report has them, and carries the
	// links to them as descriptors.
	Replaced []report `json:"replaced,omitempty"`
}

// replacedView is an immutable copy of the reports, for other goroutines.
type replacedView struct {
	processes []admin.OldProcess
	counters  []*admin.State // of running and exited processes
}

// Report implements status.Reporter. It adds the replaced processes and their counters.
func (u *Upgrader) Report(out *admin.State, _ *topology.View, _ admin.Part) {
	if v := u.replacedView.Load(); v != nil {
		out.OldProcesses = v.processes
		for _, c := range v.counters {
			out.AddCounters(c)
		}
	}
}

func (u *Upgrader) publishReplaced() {
	v := &replacedView{counters: slices.Clone(u.endedCounters)}
	running := make(map[int]account.Replaced)
	for _, r := range u.replaced {
		running[r.last.Process.PID] = account.Replaced{Link: r.link, State: r.last.Counters}
		v.processes = append(v.processes, r.last.Process)
		if r.last.Counters != nil {
			v.counters = append(v.counters, r.last.Counters)
		}
	}
	u.options.Account.SetReplaced(running)
	u.replacedView.Store(v)
	u.shareMemory()
}

// follow calls handle on the control goroutine with each message from another process, and with an error when that
// process exits. It stops silently if the link is interrupted or detached.
func (u *Upgrader) follow(link *handover.Link, handle func(*handover.Message, error)) {
	u.loop.Go(func() {
		defer context.AfterFunc(u.loop.Context(), link.Interrupt)()
		for {
			m, err := link.Receive(time.Time{})
			if errors.Is(err, handover.ErrInterrupted) || !u.loop.Call(func() { handle(m, err) }) || err != nil {
				return
			}
		}
	})
}

// handleReport handles a message from a replaced process, or its exit.
func (u *Upgrader) handleReport(r *replacedProcess, m *handover.Message, err error) {
	if err != nil {
		u.log.Info("the replaced process has ended", "pid", r.last.Process.PID)
		u.replaced = slices.DeleteFunc(u.replaced, func(other *replacedProcess) bool { return other == r })
		if r.last.Counters != nil {
			u.endedCounters = append(u.endedCounters, r.last.Counters)
		}
		_ = r.link.Close()
		u.publishReplaced()
		return
	}
	if m.Kind == messageConnections {
		acceptConnections(u.loop, u.topology, u.options.Account.Ledger(r.last.Process.PID), m, u.predecessor.probation != nil)
		return
	}
	defer m.CloseFiles()
	u.options.Account.Receive(r.last.Process.PID, m)
	var latest report
	if m.Kind != messageReport || m.Decode(&latest) != nil {
		return
	}
	for _, last := range latest.Replaced[:min(len(latest.Replaced), len(m.Files))] {
		link, err := handover.Attach(os.NewFile(uintptr(m.Files[0]), "handover"))
		m.Files = m.Files[1:]
		if err != nil {
			u.log.Warn("cannot follow a replaced process", "pid", last.Process.PID, "error", err)
			continue
		}
		u.followReplaced(&replacedProcess{link, last})
	}
	latest.Replaced = nil
	r.last = latest
	u.publishReplaced()
}

func (u *Upgrader) followReplaced(r *replacedProcess) {
	u.replaced = append(u.replaced, r)
	u.follow(r.link, func(m *handover.Message, err error) { u.handleReport(r, m, err) })
}

// ownReport describes this process to its successor.
func (u *Upgrader) ownReport() report {
	state := u.options.State()
	state.OldProcesses, state.Cluster = nil, nil
	return report{Counters: state, Process: admin.OldProcess{
		PID: os.Getpid(), Version: u.options.Version, Started: state.Started,
		Connections: state.Connections.Active + state.Flows.Active,
	}}
}

// firstReport detaches the processes that this one has replaced, and attaches their links to the parcel.
func (u *Upgrader) firstReport(s *successor, links *control.Parcel) report {
	if u.successor != s { // it has died already
		return report{}
	}
	var replaced []report
	for _, r := range u.replaced {
		file, err := r.link.Detach()
		if err != nil || !links.Attach(file) {
			continue
		}
		replaced = append(replaced, r.last)
		if u.loop.Phase().Stopping() { // the probation is over
			continue
		}
		if spare, err := handover.AttachCopy(file); err == nil {
			s.passed = append(s.passed, &replacedProcess{spare, r.last})
		}
	}
	u.replaced = nil
	u.publishReplaced() // before ownReport, so that nothing is counted twice
	first := u.ownReport()
	first.Replaced = replaced
	return first
}

// reportTo sends reports to the successor until this process exits. It spends at most about 1% of the time on them.
// ctx ends if the upgrade is rolled back.
func (u *Upgrader) reportTo(ctx context.Context, s *successor) {
	var first report
	var links control.Parcel
	if !u.loop.Call(func() { first = u.firstReport(s, &links) }) {
		return
	}
	err := s.link.Send(messageReport, first, links.Files...)
	links.Close()
	u.loop.Go(func() { u.options.Account.ReportTo(ctx, s.link) })
	var cost backoff.Cost
	for err == nil {
		began := time.Now()
		err = s.link.Send(messageReport, u.ownReport())
		if backoff.Sleep(u.loop.Context(), max(time.Second, 100*cost.Observe(time.Since(began)))) != nil {
			_ = s.link.Send(messageReport, u.ownReport()) // the final counters, because everything else has stopped
			return
		}
	}
}
