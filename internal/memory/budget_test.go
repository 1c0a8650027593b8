package memory

import (
	"testing"
)

func TestLevels(t *testing.T) {
	var b Budget
	b.Adjust(1000, 0)
	rises := 0
	b.OnRise(func() { rises++ })
	for _, step := range []struct {
		used int64
		want Level
	}{
		{499, Normal}, {500, Shrink}, {450, Shrink}, {449, Normal}, {650, CloseIdle}, {990, DropStalled},
		{1000, Refuse}, {990, DropStalled}, {640, CloseIdle}, {0, Normal},
	} {
		b.Charge(int(step.used - b.Charged()))
		if b.Level() != step.want {
			t.Errorf("at %d of 1000, the level is %s, want %s", step.used, b.Level(), step.want)
		}
	}
	if rises != 4 {
		t.Errorf("%d rises were reported, want 4", rises)
	}
}

func TestClientsWaitBeforeTheyAreRefused(t *testing.T) {
	var b Budget
	b.Adjust(1000, 790)
	if b.Congested() {
		t.Error("congested at 79 %")
	}
	b.Adjust(1000, 950)
	if !b.Congested() || b.Level() != DropStalled {
		t.Errorf("at 95 %%, the level is %s and congested is %t", b.Level(), b.Congested())
	}
	b.AllowRefusing(true)
	if b.Congested() || b.Level() != Refuse || b.Exhausted() {
		t.Errorf("once refusing is allowed, the level is %s and congested is %t", b.Level(), b.Congested())
	}
	b.Adjust(1000, 840)
	if b.Congested() || b.Level() != DropStalled {
		t.Errorf("at 84 %%, the level is %s and congested is %t", b.Level(), b.Congested())
	}
	b.Adjust(1000, 1000)
	if !b.Exhausted() {
		t.Error("not exhausted at 100 %")
	}
}

func TestWithoutALimit(t *testing.T) {
	var b Budget
	b.Charge(1 << 30)
	if b.Level() != Normal || !b.Reserve(defaultReservable) || b.Reserve(1) {
		t.Errorf("the level is %s, with %d bytes reserved", b.Level(), b.Reserved())
	}
}

func TestReservations(t *testing.T) {
	var b Budget
	b.Adjust(1000, 0)
	if !b.Reserve(250) || b.Reserve(1) {
		t.Errorf("%d bytes are reserved, want a quarter of the room", b.Reserved())
	}
	b.Unreserve(250)
	b.Charge(500)
	if b.Reserve(1) {
		t.Error("a reservation was granted at the level Shrink")
	}
}

func TestAccountChargesInBatches(t *testing.T) {
	a := Account{Budget: new(Budget)}
	a.Charge(accountBatch - 1)
	if a.Charged() != 0 {
		t.Errorf("%d bytes are charged before the batch is full", a.Charged())
	}
	a.Charge(1)
	if a.Charged() != accountBatch {
		t.Errorf("%d bytes are charged for a full batch", a.Charged())
	}
	a.Charge(-accountBatch)
	if a.Charged() != 0 {
		t.Errorf("%d bytes are left", a.Charged())
	}
}
