package mirror

import (
	"bytes"
	"net/netip"

	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/network/vip"
)

// A receipt is the record of an adopted flow with the term of its new owner. The owner sends it with each confirmation
// until the former owner has dropped the flow. Its feed would omit a flow that ends before the next message. Releases
// before 0.6.0 send no receipts and ignore them.

// issueReceipts creates the receipts of the entries that this node has not refused to adopt.
func (m *Mirror) issueReceipts(adopted []location, tenures map[netip.Addr]vip.Tenure) {
	for _, l := range adopted {
		receipt := *l.entry().Record
		if m.options.Engine.Translates(&receipt) {
			receipt.Term = tenures[receipt.Called()].Term
			l.replica.receipts[l.slot] = &receipt
		}
	}
}

// encodeReceipts returns a message with up to recordsPerMessage receipts.
func encodeReceipts(receipts map[uint32]*offload.Record) []byte {
	b, count := []byte(clustertag.Receipts), 0
	for _, r := range receipts {
		if count == recordsPerMessage {
			break
		}
		b = appendRecord(b, r)
		count++
	}
	return b
}

func decodeReceipts(b []byte) (receipts []*offload.Record, ok bool) {
	rest, ok := bytes.CutPrefix(b, []byte(clustertag.Receipts))
	d := decoder{rest, ok}
	for d.ok && len(d.rest) > 0 {
		receipts = append(receipts, d.record())
		d.require(len(receipts) <= recordsPerMessage)
	}
	return receipts, d.ok
}
