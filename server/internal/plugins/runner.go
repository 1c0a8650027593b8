package plugins

import (
	"context"
	"log/slog"
	"sync"
	"syscall"

	"github.com/weirlb/weir/internal/plugin/crowdsec"
	"github.com/weirlb/weir/server/internal/control"
)

// Runner runs the background work of the active middlewares. It belongs to the control goroutine. The zero value is
// ready to use.
type Runner struct {
	polls     map[*crowdsec.Stream]poll
	checkWasm sync.Once
}

type poll struct {
	schedule crowdsec.Schedule
	stop     context.CancelFunc
}

// Activate starts the work of the given middlewares, and stops all other work.
func (r *Runner) Activate(loop *control.Loop, active []*Middleware) {
	wanted := make(map[*crowdsec.Stream]poll)
	for _, m := range active {
		if m.wasm != nil {
			m.wasm.SetLog(loop.Log)
			r.checkWasm.Do(func() { warnIfInterpreted(loop.Log) })
		}
		s := m.schedule
		if m.stream != nil {
			if other, shared := wanted[m.stream]; shared {
				s.Interval, s.Timeout = min(s.Interval, other.schedule.Interval), max(s.Timeout, other.schedule.Timeout)
			}
			wanted[m.stream] = poll{schedule: s}
		}
	}
	for stream, p := range r.polls {
		if wanted[stream].schedule == p.schedule {
			wanted[stream] = p
		} else {
			p.stop()
		}
	}
	for stream, p := range wanted {
		if p.stop == nil {
			ctx, stop := context.WithCancel(loop.Context())
			wanted[stream] = poll{p.schedule, stop}
			loop.Go(func() { stream.Run(ctx, p.schedule, loop.Log, loop.Wake) })
		}
	}
	r.polls = wanted
}

// warnIfInterpreted warns if the process may not generate machine code. wazero then silently uses its interpreter.
func warnIfInterpreted(log *slog.Logger) {
	page, err := syscall.Mmap(-1, 0, 1, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return
	}
	defer syscall.Munmap(page)
	if err := syscall.Mprotect(page, syscall.PROT_READ|syscall.PROT_EXEC); err != nil {
		log.Warn("WebAssembly plugins are interpreted, which is many times slower, because weir may not generate code",
			"error", err, "remedy", "run systemctl edit weir, set MemoryDenyWriteExecute=no, and restart weir")
	}
}

// Pending describes what the middlewares need before weir is ready.
func (r *Runner) Pending() []string {
	for stream := range r.polls {
		if stream.Starting() {
			return []string{"waiting for CrowdSec's decisions"}
		}
	}
	return nil
}
