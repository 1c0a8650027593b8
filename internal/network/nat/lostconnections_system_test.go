//go:build system

package nat

import (
	"errors"
	"fmt"
	"io"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/sweep"
)

// This host has seen only the first SYN of a connection, which another node has completed and then lost.
func TestStaleHandshakeDoesNotHideALostClient(t *testing.T) {
	t.Parallel()
	s, a := newTier(t), tierFamilies[0]
	service := a.service(Source)
	service.KeepClient = false
	f := s.load(service)
	ends := s.connections(a, 2)
	lost, working := ends[0][0], ends[1][0]
	client := addrOfEnd(lost.LocalAddr())
	entry := fmt.Sprintf("-p tcp -s %v -d %v --sport %d --dport 80", client.Addr(), a.virtual.Addr(), client.Port())
	s.sh(s.balancer, fmt.Sprintf("conntrack -D %s; conntrack -I %[1]s --state SYN_SENT -t 120 -m %d", entry, markOwner))

	var err error
	s.balancer.Do(func() {
		err = f.Intercept([]sweep.End{
			sweep.ClientEnd(a.virtual, client), sweep.ClientEnd(a.virtual, addrOfEnd(working.LocalAddr())),
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	passes(t, working, ends[1][1])
	_, _ = io.WriteString(lost, "x\n") // the read shows the result
	_ = lost.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := lost.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the lost client got %v, want a reset", err)
	}
}
