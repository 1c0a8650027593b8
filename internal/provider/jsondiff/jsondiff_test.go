package jsondiff

import (
	"strings"
	"testing"
)

func TestDiff(t *testing.T) {
	for _, tt := range []struct{ path, old, now, want string }{
		{"[", `[1,2,3]`, `[ 3, 4, 1 ]`, `[2] [4]`},
		{"[", `[1,1,2]`, `[2,1,2]`, `[1] [2]`},
		{"[", `[ ]`, `["\\",",\"]",[1,2]]`, `[] ["\\",",\"]",[1,2]]`},
		{"{{", `{"a":[{"x":1}],"b":{"y":1}}`, `{"a":[{"x":1}],"b":{"y":1,"z":{}}}`,
			`{"a":[{"x":1}],"b":{}} {"a":[{"x":1}],"b":{"z":{}}}`},
		{"{{", `{"a":{"x":1}}`, `{"b":{"x":1}}`, ""},
		{"[", `[1,2]`, `[3,4]`, ""},
		{"[", `[1,2]`, `[1,2,]`, ""},
		{"[", `[1,2]`, `[,1,2]`, ""},
		{"[", `[1,2]`, `[1,2}`, ""},
		{"[", `[1,2]`, `[1,2,"\`, ""},
		{"[", `[1,2]`, `][1,2]`, ""},
		{"[", `[1]`, "[1" + strings.Repeat(",1", maxMembers) + "]", ""},
	} {
		removed, added, ok := Diff(Split(tt.old, tt.path), Split(tt.now, tt.path))
		if got := string(removed) + " " + string(added); ok != (tt.want != "") || ok && got != tt.want {
			t.Errorf("%s to %.50s: got %.50q, %t; want %q", tt.old, tt.now, got, ok, tt.want)
		}
	}
}
