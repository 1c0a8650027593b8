package node

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
)

// Every node publishes its total rates in one record, so that any node can show the traffic of the cluster. Nodes of
// earlier releases relay the record without reading it. The record of an idle node does not change, and is not sent
// again.

const (
	trafficFormat = 1
	// trafficInterval is the minimum time between two records. Every second sample is shared, even if it is a bit early.
	trafficInterval = 9 * time.Second
	// maxRate is more than any node can count, and small enough that sums stay finite.
	maxRate = 1e15
)

// trafficFields returns the fields of r in the order of the record. A later release may append fields.
func trafficFields(r *admin.Rates) []*float64 {
	return []*float64{
		&r.Connections, &r.Requests, &r.Aborted, &r.Errors, &r.ErrorShare, &r.BytesIn, &r.BytesOut,
		&r.P50, &r.P90, &r.P99,
	}
}

// encodeTraffic encodes rates for a record: the format, then each field as a float32.
func encodeTraffic(r admin.Rates) []byte {
	b := []byte{trafficFormat}
	for _, field := range trafficFields(&r) {
		b = binary.BigEndian.AppendUint32(b, math.Float32bits(float32(*field)))
	}
	return b
}

// decodeTraffic is the inverse of encodeTraffic. It returns nil for another format and for impossible values.
func decodeTraffic(b []byte) *admin.Rates {
	r := &admin.Rates{Seconds: time.Minute.Seconds()}
	fields := trafficFields(r)
	if len(b) < 1+4*len(fields) || b[0] != trafficFormat {
		return nil
	}
	for i, field := range fields {
		*field = float64(math.Float32frombits(binary.BigEndian.Uint32(b[1+4*i:])))
		if math.IsNaN(*field) || *field < 0 || *field > maxRate {
			return nil
		}
	}
	if r.ErrorShare > 1 {
		return nil
	}
	return r
}

// ShareTraffic publishes this node's total rates, unless it has just done so. It is safe on any goroutine.
func (n *Node) ShareTraffic(lastMinute admin.Rates, now time.Time) {
	m := n.Current()
	if m == nil {
		return
	}
	if last := m.trafficSharedAt.Load(); last == nil || now.Sub(*last) >= trafficInterval {
		m.trafficSharedAt.Store(&now)
		_ = m.Set(cluster.Key(cluster.KindTraffic), encodeTraffic(lastMinute)) // the next call retries
	}
}

// sharedTraffic returns the rates that the current process of each live node has published, by the node's name.
func sharedTraffic(store *cluster.Store, live cluster.Members) map[string]*admin.Rates {
	rates := make(map[string]*admin.Rates, len(live))
	for name, member := range live {
		r, ok := store.Get(name, cluster.Key(cluster.KindTraffic))
		if ok && (name == store.Self() || r.Boot == member.Boot) {
			rates[name] = decodeTraffic(r.Value)
		}
	}
	return rates
}
