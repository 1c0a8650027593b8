package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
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

// resolvePID points --admin at the local socket of the process in --pid. Release 0.3.0 and older have no such socket.
// Their process gets a signal instead, and its ID is returned.
func resolvePID(cmd *cobra.Command, fallback syscall.Signal) (signaled int, err error) {
	if !cmd.Flags().Changed("pid") {
		return 0, nil
	}
	pid, _ := cmd.Flags().GetInt("pid") // fails only for an unknown flag
	if pid < 1 || cmd.Flags().Changed("admin") {
		return 0, usage(cmd, errors.New("--pid must be positive, and cannot be combined with --admin"))
	}
	if err := syscall.Kill(pid, 0); err != nil {
		return 0, fmt.Errorf("process %d: %w; run this command as root or as the user of a running weir", pid, err)
	}
	if name, _ := awaitLocalSocket(pid, handoverTime); name != "" {
		return 0, cmd.Flags().Set("admin", "unix:"+name)
	}
	if name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid)); !strings.HasPrefix(string(name), "weir") {
		return 0, fmt.Errorf("process %d is not weir", pid)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "weir: process %d has no local socket, so it gets a signal and logs the result\n", pid)
	return pid, syscall.Kill(pid, fallback)
}

func awaitLocalSocket(pid int, timeout time.Duration) (name string, owner int) {
	for end := time.Now().Add(timeout); ; time.Sleep(50 * time.Millisecond) {
		name, owner = localsocket.Find(pid)
		if name != "" || time.Now().After(end) {
			return name, owner
		}
	}
}
