package mirror

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/network/vip"
)

func TestOnlyReceiptOfCurrentOwnerIsProof(t *testing.T) {
	for _, c := range []struct {
		from string
		term uint64
		want bool
	}{{"lb-2", 5, true}, {"lb-2", 3, false}, {"lb-3", 5, false}} {
		receipt := sampleRecord("192.0.2.1", 1)
		receipt.Term = c.term
		m := New(Options{Engine: new(offload.Engine), Send: func(string, []byte) {}})
		m.handle(received{c.from, message{}.encode()}, time.Now())
		m.handle(received{c.from, encodeReceipts(map[uint32]*offload.Record{0: receipt})}, time.Now())
		tenures := map[netip.Addr]vip.Tenure{receipt.Called(): {Role: vip.Standby, Other: "lb-2", Term: 5}}
		if got := m.takenFlows(tenures)[receipt.ID()]; got != c.want {
			t.Errorf("receipt of %s in term %d: the flow counts as taken: %t, want %t", c.from, c.term, got, c.want)
		}
	}
}

func TestReceiptIsRepeatedUntilFlowIsDropped(t *testing.T) {
	record := sampleRecord("192.0.2.1", 1)
	for name, next := range map[string]*offload.Record{"free slot": nil, "reused slot": sampleRecord("192.0.2.1", 2)} {
		sent := 0
		m := New(Options{Engine: new(offload.Engine), Send: func(_ string, b []byte) {
			receipts, _ := decodeReceipts(b)
			sent += len(receipts)
		}})
		receive := func(changes ...change) { m.handle(received{"lb-2", message{changes: changes}.encode()}, time.Now()) }
		receive(change{0, record})
		m.replicas["lb-2"].receipts[0] = record
		receive()
		receive(change{0, record})
		receive(change{0, next})
		if sent != 2 {
			t.Errorf("%s: the receipt was sent %d times, want 2", name, sent)
		}
	}
}

func TestReceiptsFitInOneMessage(t *testing.T) {
	record, all := sampleRecord("192.0.2.1", 1), make(map[uint32]*offload.Record)
	for slot := range uint32(recordsPerMessage + 1) {
		all[slot] = record
	}
	b := encodeReceipts(all)
	if receipts, ok := decodeReceipts(b); !ok || len(receipts) != recordsPerMessage {
		t.Errorf("got %d receipts and %t, want %d and true", len(receipts), ok, recordsPerMessage)
	}
	for name, bad := range map[string][]byte{"truncated": b[:len(b)-1], "too long": appendRecord(b, record)} {
		if _, ok := decodeReceipts(bad); ok {
			t.Errorf("a message that is %s is accepted", name)
		}
	}
}
