package main

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/internal/localsocket"
)

// handoverTime is how long neither the old nor the new process of an upgrade may have a local socket.
const handoverTime = 3 * time.Second

const localHelp = `On weir's host, root and weir's own user need no token for this command.`

func addPIDFlag(cmd *cobra.Command) {
	cmd.Flags().Int("pid", 0, "`ID` of weir's process or of its service's main process, instead of --admin")
}

// resolvePID points --admin at the local socket of the process in --pid.
func resolvePID(cmd *cobra.Command) error {
	if !cmd.Flags().Changed("pid") {
		return nil
	}
	pid, _ := cmd.Flags().GetInt("pid") // fails only for an unknown flag
	if pid < 1 || cmd.Flags().Changed("admin") {
		return usage(cmd, errors.New("--pid must be positive, and cannot be combined with --admin"))
	}
	if err := syscall.Kill(pid, 0); err != nil {
		return fmt.Errorf("process %d: %w; run this command as root or as the user of a running weir", pid, err)
	}
	for end := time.Now().Add(handoverTime); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if name, _ := localsocket.Find(pid); name != "" {
			return cmd.Flags().Set("admin", "unix:"+name)
		}
	}
	return fmt.Errorf("process %d is not weir, or has no local socket in this network namespace", pid)
}
