package server

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/upgrade"
)

// Serve runs weir like the command `weir run`, until SIGTERM or SIGINT. SIGHUP or a changed configuration file triggers
// a reload, SIGUSR1 reopens the log files, and SIGUSR2 starts a new process with the same arguments to replace this
// one. Serve sets the options Config, Load, Watch and Signals, and handles the signals of the whole process.
//
// If the process is the main process of a systemd service and has WEIR_RESTART=handover in its environment, Serve does
// all this in a child process, so that systemctl restart closes no connections.
func Serve(from config.Loader, o Options) (err error) {
	// Otherwise, a log line would end the process once standard error has no reader. Children would inherit Ignore.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	o.setDefaults()
	if o.supervisor, err = system.FindSupervisor(); err != nil {
		return err
	}
	var others []*os.File
	if o.sockets, others, err = system.FindSockets(); err != nil {
		return err
	}
	if o.supervisor == nil && system.WantsSupervisor() {
		return system.Supervise(o.sockets, others)
	}
	for _, f := range others {
		o.Log.Logger.Warn("a descriptor from systemd is not used, because it is not a TCP or UDP socket", "name", f.Name())
		_ = f.Close()
	}
	if o.predecessor, err = upgrade.FindPredecessor(); err != nil {
		return err
	}
	o.restartable = true
	o.checkHost = system.RequireCapabilities
	err = serve(from, o)
	o.predecessor.Fail(err)
	return err
}

func serve(from config.Loader, o Options) error {
	// A service manager may send signals as soon as the process exists, so catch them first.
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGTERM, syscall.SIGINT)
	defer signal.Stop(signals)
	panics.SetLog(o.Log.Logger)
	o.paths, o.resultsDir = from.Paths, statefile.NamedDir(os.Getenv)
	statefile.RemoveLeftovers(o.resultsDir)
	first := from
	first.Starts, first.Previous = true, o.contentBeforeStart()
	cfg, err := first.Load()
	switch {
	case err != nil && first.StartsInPart():
		return fmt.Errorf("%w\nto start without the invalid parts, add onError: skip to the configuration", err)
	case err != nil:
		return err
	}
	o.openHistory(cfg)
	defer o.historyDir.Release()
	from.Previous, from.Active = o.history.PreviousContent, o.history.LocalFiles
	o.Config, o.Load, o.Watch, o.Signals = cfg, from.Load, true, signals
	if err := New(o).Run(context.Background()); err != nil {
		return fmt.Errorf("run: %w", err)
	}
	return nil
}
