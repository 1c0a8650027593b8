package track

import (
	"context"
	"errors"
	"testing"
)

func TestFallAndRise(t *testing.T) {
	for results, want := range map[string]string{ // want has the state before each check
		"+-+--+-+++": "?++++----+",
		"-++":        "??+",
		"--+++":      "??--+",
	} {
		ctx, cancel := context.WithCancel(t.Context())
		c, got := &Condition{Fall: 2, Rise: 2}, ""
		c.Check = func(context.Context) error {
			switch s := (All{c}).State(); {
			case s.Unknown:
				got += "?"
			case s.Failure != "":
				got += "-"
			default:
				got += "+"
			}
			if len(got) == len(results) {
				cancel()
			}
			return map[byte]error{'-': errors.New("failed")}[results[len(got)-1]]
		}
		c.Run(ctx, func(string) {})
		cancel()
		if got != want {
			t.Errorf("results %s: states %s, want %s", results, got, want)
		}
	}
}
