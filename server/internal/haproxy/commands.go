package haproxy

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/weirlb/weir/server/internal/control"
)

// refusal is an error in HAProxy's words, which scripts compare.
type refusal string

func (r refusal) Error() string { return string(r) }

const (
	errDenied    refusal = "Permission denied"
	errNoBackend refusal = "No such backend."
	errNoServer  refusal = "No such server."
	errNoPath    refusal = "Require 'backend/server'."
)

// session runs the commands of one client.
type session struct {
	*Adapter
	ctx   context.Context
	level string
	out   io.Writer
	audit func(command string, err error)
}

// command is a supported command. The words of its syntax in angle brackets are the arguments of run.
type command struct {
	syntax  string
	changes bool // it needs the level admin
	run     func(s *session, args []string) error
}

var commands = []command{
	{"show info", false, (*session).showInfo},
	{"show stat", false, func(s *session, _ []string) error { return s.showStat([]string{"-1", "-1", "-1"}) }},
	{"show stat <proxy> <types> <sid>", false, (*session).showStat},
	{"show backend", false, (*session).showBackends},
	{"get weight <backend>/<server>", false, onServer((*session).getWeight)},
	{"set weight <backend>/<server> <weight>", true, onServer((*session).setWeight)},
	{"set server <backend>/<server> weight <weight>", true, onServer((*session).setWeight)},
	{"set server <backend>/<server> state ready", true, setState("ready")},
	{"set server <backend>/<server> state drain", true, setState("drain")},
	{"set server <backend>/<server> state maint", true, setState("maint")},
	{"enable server <backend>/<server>", true, setState("ready")},
	{"disable server <backend>/<server>", true, setState("maint")},
	{"shutdown sessions server <backend>/<server>", true, onServer((*session).closeConnections)},
}

// match returns the arguments in words, if the words have the command's syntax.
func (c command) match(words []string) (args []string, ok bool) {
	syntax := strings.Fields(c.syntax)
	if len(words) != len(syntax) {
		return nil, false
	}
	for i, want := range syntax {
		if want[0] == '<' {
			args = append(args, words[i])
		} else if words[i] != want {
			return nil, false
		}
	}
	return args, true
}

// runAll runs commands that semicolons or line breaks separate. An empty line ends each response.
func (s *session) runAll(input string) {
	for text := range strings.SplitSeq(strings.ReplaceAll(input, "\n", ";"), ";") {
		words := strings.Fields(text)
		if len(words) == 0 {
			continue
		}
		if words[0] == "quit" || s.ctx.Err() != nil {
			return
		}
		if err := s.run(words); err != nil {
			fmt.Fprintln(s.out, err)
		}
		fmt.Fprintln(s.out)
	}
}

func (s *session) run(words []string) error {
	for _, c := range commands {
		args, ok := c.match(words)
		if !ok {
			continue
		}
		if !c.changes {
			return c.run(s, args)
		}
		err := s.mayChange()
		if err == nil {
			err = c.run(s, args)
		}
		s.audit(strings.Join(words, " "), err)
		return err
	}
	if words[0] != "help" {
		fmt.Fprint(s.out, "Unknown command. ")
	}
	fmt.Fprintln(s.out, "weir supports only these commands:")
	for _, c := range commands {
		fmt.Fprintln(s.out, " ", c.syntax)
	}
	return nil
}

func (s *session) mayChange() error {
	switch {
	case s.level != "admin":
		return errDenied
	case s.api.Phase().Replaced():
		return control.ErrSuspended
	}
	return nil
}

// showInfo starts the version with a release of HAProxy, because tools choose their commands by it.
func (s *session) showInfo([]string) error {
	state := s.api.State(0)
	total := uint64(0)
	for _, e := range state.Entrypoints {
		total += e.Connections
	}
	up := secondsSince(state.Started, state.Now)
	fmt.Fprintf(s.out, "Name: weir\nVersion: 2.0.0-weir-%s\n", state.Version)
	fmt.Fprintf(s.out, "Nbthread: %d\nNbproc: 1\nProcess_num: 1\nPid: %d\n", len(state.Loops), state.PID)
	fmt.Fprintf(s.out, "Uptime: %dd %dh%02dm%02ds\nUptime_sec: %d\n", up/86400, up/3600%24, up/60%60, up%60, up)
	open := state.Connections.Active
	for _, p := range state.OldProcesses {
		open += p.Connections
	}
	fmt.Fprintf(s.out, "Maxconn: %d\nCurrConns: %d\n", state.Connections.Max, open)
	fmt.Fprintf(s.out, "CumConns: %d\nnode: %s\n", total, control.Hostname())
	return nil
}

// showStat takes the name or ID of a proxy, a mask of types, and the ID of a server. Each is -1 to select all.
func (s *session) showStat(args []string) error {
	proxy, serverID := args[0], args[2]
	types, err := strconv.Atoi(args[1])
	if err != nil {
		return refusal("Require a sum of 1 for frontends, 2 for backends and 4 for servers, or -1.")
	}
	writeCSV(s.out, s.rows(s.level != "user"), func(r row) bool {
		kind := r.numbers["type"]
		ofProxy := proxy == "-1" || proxy == r.field("iid") || proxy == r.field("pxname")
		ofServer := kind != typeServer || serverID == "-1" || serverID == r.field("sid")
		return ofProxy && ofServer && types&(1<<kind) != 0
	})
	return nil
}

func (s *session) showBackends([]string) error {
	fmt.Fprintln(s.out, "# name")
	_, backends := s.read()
	for _, b := range backends {
		fmt.Fprintln(s.out, b.name)
	}
	return nil
}
