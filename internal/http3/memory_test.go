package http3

import (
	"testing"

	"github.com/weirlb/weir/internal/memory"
)

func TestAccount(t *testing.T) {
	var b memory.Budget
	b.Adjust(40<<20, 0)
	var a account
	if !a.open(&b) || !a.reserve(8<<20) || a.reserve(8<<20) || b.Charged() != connMemory {
		t.Errorf("%d bytes are charged, %d reserved", b.Charged(), b.Reserved())
	}
	if a.close(); a.reserve(1) || b.Charged() != 0 || b.Reserved() != 0 {
		t.Errorf("after the end, %d bytes are charged, %d reserved", b.Charged(), b.Reserved())
	}
	if b.Adjust(40<<20, 40<<20); new(account).open(&b) {
		t.Error("a connection is admitted at the level", b.Level())
	}
}

func TestSweep(t *testing.T) {
	var a activity
	check := func(when string, active int64, wantIdle, wantStalled bool) {
		t.Helper()
		if idle, stalled := a.sweep(active); idle != wantIdle || stalled != wantStalled {
			t.Errorf("%s: idle %v, stalled %v", when, idle, stalled)
		}
	}
	check("new", 0, false, false)
	check("still without a request", 0, true, false)
	a.steps.Add(1)
	check("with a request", 1, false, false)
	check("waiting for the server's response", 1, false, false)
	a.beginWait()
	check("writing", 1, false, false)
	a.endWait()
	a.beginWait()
	check("writing more", 1, false, false)
	check("in the same write", 1, false, true)
}
