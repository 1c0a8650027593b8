package weirtest

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// RaisePriority lets this process, and the programs that it starts from now on, run before others. Tests whose programs have to answer
// within some hundred milliseconds call it in TestMain, because the tests of other packages keep the CPUs busy. It needs root.
func RaisePriority() {
	threads, _ := os.ReadDir("/proc/self/task")
	for _, thread := range threads { // threads that start later inherit the priority
		id, _ := strconv.Atoi(thread.Name())
		_ = unix.Setpriority(unix.PRIO_PROCESS, id, -10) // fails if the thread has ended, or without root
	}
}

// RaisePriority does the same for a program and those that it starts, if it has to do much within a limit of its own.
func (p *Process) RaisePriority() { _ = unix.Setpriority(unix.PRIO_PGRP, p.PID(), -10) }
