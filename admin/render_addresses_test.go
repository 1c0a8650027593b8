package admin

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestManyVirtualIPsAreCounted(t *testing.T) {
	all := slices.Repeat([]VirtualAddress{{Node: "lb-2"}, {Node: "lb-1"}, {Node: "lb-2"}, {}}, 100)
	const want = "[[virtual IPs 100 on no node] [virtual IPs 100 on lb-1] [virtual IPs 200 on lb-2]]"
	if got := fmt.Sprint(virtualIPRows(all)); got != want {
		t.Errorf("got the rows %s, want %s", got, want)
	}
	if got := (&Member{Addresses: all}).virtual(time.Now()); got[0] != "400 addresses" {
		t.Errorf("got the cell %q, want 400 addresses", got)
	}
}
