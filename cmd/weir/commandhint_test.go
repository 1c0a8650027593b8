package main

import (
	"regexp"
	"strings"
	"testing"
)

func TestHintsForVerbs(t *testing.T) {
	expect(t, serve(t, twoServices), []expectation{
		{"servers drain 127.0.0.2", exitUsage, `use "weir drain"`, ""},
		{"servers add orders 127.0.0.9:1", exitUsage, editHint, ""},
		{"events reload", exitUsage, "names nothing", "weir reload"},
		{"connections kill 127.0.0.1", exitUsage, "weir connections close", ""},
		{"connections clear", exitUsage, "weir connections close", ""},
	}...)
	for line, want := range map[string]string{
		"show servers": `use "weir servers"`, "get nothing": "unknown command", "disable db1": drainHint, "config edit": editHint,
	} {
		if code, _, stderr := weir(strings.Fields(line)...); code != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("weir %s: got exit code %d and %q, want %q", line, code, stderr, want)
		}
	}
}

func TestHintsNameExistingCommands(t *testing.T) {
	quoted := regexp.MustCompile(`"weir((?: [a-z][a-z-]*)+)`)
	for word, hint := range commandHints {
		for _, m := range quoted.FindAllStringSubmatch(hint, -1) {
			cmd, rest, _ := newRoot().Find(strings.Fields(m[1]))
			if cmd.HasSubCommands() && len(rest) > 0 {
				t.Errorf("the hint for %q names the unknown command weir%s", word, m[1])
			}
		}
	}
}
