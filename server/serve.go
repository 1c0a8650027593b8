package server

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/upgrade"
)

// Serve runs weir as the command `weir run` does, until SIGTERM or SIGINT. SIGHUP and changed configuration files reload, SIGUSR1
// reopens the access log, SIGUSR2 starts the program again with the same arguments to replace this process. Serve sets Config, Load,
// Watch and Signals of the options and handles the signals of the whole process.
//
// As the main process of a systemd service with WEIR_RESTART=handover in its environment, Serve does all this in a child process, so
// that systemctl restart closes no connection.
func Serve(from config.Loader, o Options) error {
	parent, err := system.FindSupervisor()
	if err != nil {
		return err
	}
	if parent == nil && system.WantsSupervisor() {
		return system.Supervise()
	}
	o.supervisor = parent
	old, err := upgrade.FindPredecessor()
	if err != nil {
		return err
	}
	o.predecessor, o.restartable = old, true
	err = serve(from, o)
	old.Fail(err)
	return err
}

func serve(from config.Loader, o Options) error {
	// First, because a service manager may send signals as soon as the process runs.
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGTERM, syscall.SIGINT)
	defer signal.Stop(signals)
	o.historyFile = history.File(os.Getenv)
	o.history = history.Open(o.historyFile, o.Log.Logger)
	from.Previous = o.history.PreviousContent
	first := from
	first.Starts = true
	cfg, err := first.Load()
	switch {
	case err != nil && first.StartsInPart():
		return fmt.Errorf("%w\nto start without the parts that have a mistake, add onError: skip to the configuration", err)
	case err != nil:
		return err
	}
	o.Config, o.Load, o.Watch, o.Signals, o.paths = cfg, from.Load, true, signals, from.Paths
	if err := New(o).Run(context.Background()); err != nil {
		return fmt.Errorf("run: %w", err)
	}
	return nil
}
