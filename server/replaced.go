package server

import (
	"context"
	"errors"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/upgrade/handover"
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

// addTo adds the replaced processes to the state of this one.
func (v *replacedView) addTo(out *admin.State) {
	if v == nil {
		return
	}
	out.OldProcesses = v.processes
	for _, c := range v.counters {
		out.AddCounters(c)
	}
}

// publishReplaced replaces the view.
func (s *Server) publishReplaced() {
	v := &replacedView{counters: slices.Clone(s.endedCounters)}
	for _, r := range s.replacedProcesses {
		v.processes = append(v.processes, r.last.Process)
		if r.last.Counters != nil {
			v.counters = append(v.counters, r.last.Counters)
		}
	}
	s.replacedView.Store(v)
	s.shareMemory()
}

// addReplaced follows a process that this one has replaced, until it ends.
func (s *Server) addReplaced(link *handover.Link, last report) *replacedProcess {
	r := &replacedProcess{link: link, last: last}
	s.replacedProcesses = append(s.replacedProcesses, r)
	return r
}

// follow passes the messages of a replaced process to handle, until it ends or is detached.
func (s *Server) follow(link *handover.Link, handle func(*handover.Message, error)) {
	s.background.Go(func() {
		defer context.AfterFunc(s.lifetime, link.Interrupt)()
		for {
			m, err := link.Receive(time.Time{})
			if errors.Is(err, handover.ErrInterrupted) {
				return
			}
			if !s.do(s.lifetime, func() { handle(m, err) }) || err != nil {
				return
			}
		}
	})
}

// handleReport handles a message of a replaced process.
func (s *Server) handleReport(r *replacedProcess, m *handover.Message, err error) {
	if err != nil {
		s.log.Info("the replaced process has ended", "pid", r.last.Process.PID)
		s.replacedProcesses = slices.DeleteFunc(s.replacedProcesses, func(other *replacedProcess) bool { return other == r })
		if r.last.Counters != nil {
			s.endedCounters = append(s.endedCounters, r.last.Counters)
		}
		_ = r.link.Close()
		s.publishReplaced()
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
			s.log.Warn("cannot follow a replaced process", "pid", older.Process.PID, "error", err)
			continue
		}
		old := s.addReplaced(link, older)
		s.follow(link, func(m *handover.Message, err error) { s.handleReport(old, m, err) })
	}
	now.Replaced = nil
	r.last = now
	s.publishReplaced()
}

// reopenReplacedLogs makes the replaced processes open their log files again, too.
func (s *Server) reopenReplacedLogs() {
	for _, r := range s.replacedProcesses {
		_ = r.link.Send(messageReopen, nil) // fails only if it is ending
	}
}

// report describes this process to the new one.
func (s *Server) report() report {
	state := s.State()
	state.OldProcesses, state.Cluster = nil, nil
	return report{Process: admin.OldProcess{
		PID: os.Getpid(), Version: s.options.Build.Version, Started: s.startedAt, Connections: state.Connections.Active + state.Flows.Active,
	}, Counters: state}
}

// firstReport also passes the processes that this one has replaced. The caller closes the files.
func (s *Server) firstReport() (first report, links []*os.File) {
	var replaced []report
	for _, r := range s.replacedProcesses {
		if file, err := r.link.Detach(); err == nil {
			replaced, links = append(replaced, r.last), append(links, file)
		}
	}
	s.replacedProcesses = nil
	s.publishReplaced() // before the report, so that nothing is counted twice
	first = s.report()
	first.Replaced = replaced
	return first, links
}

// reportTo sends reports to the new process until this one ends. It takes at most a hundredth of the time.
func (s *Server) reportTo(n *successor) {
	var first report
	var links []*os.File
	if !s.do(s.lifetime, func() { first, links = s.firstReport() }) {
		return
	}
	var files []int
	for _, f := range links {
		if fd, err := descriptorOf(f); err == nil {
			files = append(files, fd)
		}
	}
	err := n.link.Send(messageReport, first, files...)
	for _, f := range links {
		_ = f.Close()
	}
	for err == nil {
		began := time.Now()
		err = n.link.Send(messageReport, s.report())
		if pause(s.lifetime, max(time.Second, 100*time.Since(began))) != nil {
			_ = n.link.Send(messageReport, s.report()) // the last counters: everything else has ended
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
