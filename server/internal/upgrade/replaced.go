package upgrade

import (
	"context"
	"errors"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/topology"
)

// maxReplaced is how many replaced processes may still have connections when an upgrade begins.
const maxReplaced = 8

// replacedProcess is a process that this one has replaced and that still has connections.
type replacedProcess struct {
	link *handover.Link
	last report
}

// report is what a replaced process says about itself, repeatedly and at its end. The first one comes with the processes that it
// has replaced itself; the descriptors are the links to them.
type report struct {
	Process  admin.OldProcess `json:"process"`
	Counters *admin.State     `json:"counters"` // those of ended processes included
	Replaced []report         `json:"replaced,omitempty"`
}

// replacedView is what other goroutines see of the replaced processes.
type replacedView struct {
	processes []admin.OldProcess
	counters  []*admin.State // of running and ended ones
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

// publishReplaced replaces the view.
func (u *Upgrader) publishReplaced() {
	v := &replacedView{counters: slices.Clone(u.endedCounters)}
	for _, r := range u.replacedProcesses {
		v.processes = append(v.processes, r.last.Process)
		if r.last.Counters != nil {
			v.counters = append(v.counters, r.last.Counters)
		}
	}
	u.replacedView.Store(v)
	u.shareMemory()
}

// addReplaced follows a process that this one has replaced, until it ends.
func (u *Upgrader) addReplaced(link *handover.Link, last report) *replacedProcess {
	r := &replacedProcess{link: link, last: last}
	u.replacedProcesses = append(u.replacedProcesses, r)
	return r
}

// follow passes the messages of a replaced process to handle, until it ends or is detached.
func (u *Upgrader) follow(link *handover.Link, handle func(*handover.Message, error)) {
	u.loop.Go(func() {
		defer context.AfterFunc(u.loop.Context(), link.Interrupt)()
		for {
			m, err := link.Receive(time.Time{})
			if errors.Is(err, handover.ErrInterrupted) {
				return
			}
			if !u.loop.Call(func() { handle(m, err) }) || err != nil {
				return
			}
		}
	})
}

// handleReport handles a message of a replaced process.
func (u *Upgrader) handleReport(r *replacedProcess, m *handover.Message, err error) {
	if err != nil {
		u.log.Info("the replaced process has ended", "pid", r.last.Process.PID)
		u.replacedProcesses = slices.DeleteFunc(u.replacedProcesses, func(other *replacedProcess) bool { return other == r })
		if r.last.Counters != nil {
			u.endedCounters = append(u.endedCounters, r.last.Counters)
		}
		_ = r.link.Close()
		u.publishReplaced()
		return
	}
	defer m.CloseFiles()
	var now report
	if m.Kind != messageReport || m.Decode(&now) != nil {
		return
	}
	for _, older := range now.Replaced {
		if len(m.Files) == 0 {
			break
		}
		link, err := handover.Attach(os.NewFile(uintptr(m.Files[0]), "handover"))
		m.Files = m.Files[1:]
		if err != nil {
			u.log.Warn("cannot follow a replaced process", "pid", older.Process.PID, "error", err)
			continue
		}
		old := u.addReplaced(link, older)
		u.follow(link, func(m *handover.Message, err error) { u.handleReport(old, m, err) })
	}
	now.Replaced = nil
	r.last = now
	u.publishReplaced()
}

// report describes this process to the new one.
func (u *Upgrader) report() report {
	state := u.options.State()
	state.OldProcesses, state.Cluster = nil, nil
	return report{Process: admin.OldProcess{
		PID: os.Getpid(), Version: u.options.Version, Started: state.Started, Connections: state.Connections.Active + state.Flows.Active,
	}, Counters: state}
}

// firstReport also passes the processes that this one has replaced. The caller closes the files.
func (u *Upgrader) firstReport() (first report, links []*os.File) {
	var replaced []report
	for _, r := range u.replacedProcesses {
		if file, err := r.link.Detach(); err == nil {
			replaced, links = append(replaced, r.last), append(links, file)
		}
	}
	u.replacedProcesses = nil
	u.publishReplaced() // before the report, so that nothing is counted twice
	first = u.report()
	first.Replaced = replaced
	return first, links
}

// reportTo sends reports to the new process until this one ends. It takes at most a hundredth of the time.
func (u *Upgrader) reportTo(n *successor) {
	var first report
	var links []*os.File
	if !u.loop.Call(func() { first, links = u.firstReport() }) {
		return
	}
	var files []int
	for _, f := range links {
		if fd, err := control.DescriptorOf(f); err == nil {
			files = append(files, fd)
		}
	}
	err := n.link.Send(messageReport, first, files...)
	for _, f := range links {
		_ = f.Close()
	}
	for err == nil {
		began := time.Now()
		err = n.link.Send(messageReport, u.report())
		if backoff.Sleep(u.loop.Context(), max(time.Second, 100*time.Since(began))) != nil {
			_ = n.link.Send(messageReport, u.report()) // the last counters: everything else has ended
			return
		}
	}
}

// closeDescriptors closes what is left of inherited descriptors.
func closeDescriptors(files []int) {
	for _, fd := range files {
		if fd >= 0 {
			_ = syscall.Close(fd)
		}
	}
}
