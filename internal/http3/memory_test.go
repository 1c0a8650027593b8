package http3

import (
	"testing"

	"github.com/weirlb/weir/internal/memory"
)

func TestAccount(t *testing.T) {
	var b memory.Budget
	b.Adjust(40<<20, 0)
	var a account
	if !a.open(&b, 0) || !a.reserve(8<<20) || a.reserve(8<<20) || b.Charged() != connMemory {
		t.Errorf("%d bytes are charged, %d reserved", b.Charged(), b.Reserved())
	}
	a.addBlocked(2)
	if b.Charged() != connMemory+connWindow+8<<20 {
		t.Errorf("%d bytes are charged with blocked uploads", b.Charged())
	}
	if !a.hasGrown() || !b.ReservationsScarce() {
		t.Error("an idle connection would keep most of the reservations")
	}
	a.close()
	if a.reserve(1) || b.Charged() != 0 || b.Reserved() != 0 {
		t.Errorf("after the end, %d bytes are charged, %d reserved", b.Charged(), b.Reserved())
	}
	b.Adjust(40<<20, 30<<20)
	if !new(account).open(&b, 1) || new(account).open(&b, 100) {
		t.Error("want few connections to be admitted at the level", b.Level())
	}
	b.Adjust(40<<20, 40<<20)
	if new(account).open(&b, 0) {
		t.Error("a connection is admitted at the level", b.Level())
	}
}
