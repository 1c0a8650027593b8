package admin

import (
	"encoding/json"
	"fmt"
	"testing"
)

func TestPages(t *testing.T) {
	state := State{}
	for i := range 7 {
		state.Routers = append(state.Routers, Router{Name: fmt.Sprint("r", i)})
	}
	for _, tt := range []struct {
		query       string
		code        int
		first, next string
		n           int
	}{
		{"", 200, "r0", "", 7},
		{"?page=1&per_page=3", 200, "r0", "2", 3},
		{"?page=3&per_page=3", 200, "r6", "", 1},
		{"?page=2", 200, "", "", 0},
		{"?per_page=5", 200, "r0", "2", 5},
		{"?page=1000000&per_page=1000000", 200, "", "", 0},
		{"?page=0", 400, "", "", 0},
		{"?per_page=x", 400, "", "", 0},
	} {
		rec := call(t, New(Options{Weir: &fixed{state: state}}), "GET", "/api/v1/routers"+tt.query, "")
		if rec.Code != tt.code || rec.Header().Get("X-Next-Page") != tt.next {
			t.Errorf("%q: %d, next page %q", tt.query, rec.Code, rec.Header().Get("X-Next-Page"))
		}
		if tt.code != 200 {
			continue
		}
		var got []Router
		if err := json.Unmarshal(rec.Body.Bytes(), &got); err != nil || got == nil || len(got) != tt.n || (tt.n > 0 && got[0].Name != tt.first) {
			t.Errorf("%q: %v, %v", tt.query, got, err)
		}
	}
}
