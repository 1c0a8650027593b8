package mirror

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/internal/network/offload"
)

const maxWindowScale = 14

var (
	errMalformed = errors.New("malformed message about mirrored connections")
	order        = binary.BigEndian
)

// message assigns records to slots of the sender's table, or confirms such a message. The changes of a
// confirmation have no records: they are all slots that the replica refuses.
type message struct {
	header
	changes []change // by increasing slot
}

type header struct {
	Stream, Seq uint64 // identify a message; a confirmation repeats them
	Replica     uint64 // identifies the confirming replica; 0 in other messages
}

type change struct {
	slot   uint32
	record *offload.Record // nil empties the slot
}

// fixedPart has the numbers of a record. Its addresses and texts follow, each with its length.
type fixedPart struct {
	Start                             int64
	Term                              uint64
	Entrypoint, Router, Service, Pool offload.Name
	Preface                           uint32
	TLS, Postgres                     bool
	Client, Server                    offload.PeerState
}

func addrsOf(r *offload.Record) [7]*netip.AddrPort {
	a, b := &r.Peers[0], &r.Peers[1]
	return [...]*netip.AddrPort{&a.Remote, &a.Local, &b.Remote, &b.Local, &r.Backend, &r.Client, &r.Destination}
}

// IsMessage reports whether data from another node is meant for Mirror.Receive.
func IsMessage(b []byte) bool {
	has := func(tag string) bool { return bytes.HasPrefix(b, []byte(tag)) }
	return has(clustertag.Mirror) || has(clustertag.Refusal) || has(clustertag.Receipts)
}

func (m message) encode() []byte {
	b, _ := binary.Append([]byte(clustertag.Mirror), order, m.header) // fails only for types without a fixed size
	for _, c := range m.changes {
		if c.record == nil {
			b = order.AppendUint32(b, c.slot<<1)
		} else {
			b = appendRecord(order.AppendUint32(b, c.slot<<1|1), c.record)
		}
	}
	return b
}

func appendRecord(b []byte, r *offload.Record) []byte {
	b, _ = binary.Append(b, order, fixedPart{
		r.Start.UnixNano(), r.Term, r.Entrypoint, r.Router, r.Service, r.Pool, r.Preface, r.TLS, r.Postgres,
		r.Peers[0].PeerState, r.Peers[1].PeerState,
	})
	for _, a := range addrsOf(r) {
		b = order.AppendUint16(appendText(b, a.Addr().AsSlice()), a.Port())
	}
	return appendText(appendText(b, r.ServerName), r.ALPN)
}

func appendText(b, text []byte) []byte { return append(append(b, byte(len(text))), text...) }

func decode(b []byte) (m message, err error) {
	rest, ok := bytes.CutPrefix(b, []byte(clustertag.Mirror))
	d := decoder{rest, ok}
	d.fixed(&m.header)
	for lowest := uint32(0); d.ok && len(d.rest) > 0; {
		word := order.Uint32(d.next(4))
		c := change{slot: word >> 1}
		d.require(c.slot >= lowest && c.slot < offload.DefaultCapacity)
		if word&1 != 0 {
			c.record = d.record()
		}
		m.changes = append(m.changes, c)
		lowest = c.slot + 1
	}
	if !d.ok {
		return message{}, errMalformed
	}
	return m, nil
}

// decoder returns zeros at the end of its input.
type decoder struct {
	rest []byte
	ok   bool
}

func (d *decoder) require(condition bool) { d.ok = d.ok && condition }

func (d *decoder) next(n int) []byte {
	if len(d.rest) < n {
		d.ok = false
		return make([]byte, n)
	}
	b := d.rest[:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) text() []byte { return d.next(int(d.next(1)[0])) }

func (d *decoder) fixed(into any) {
	_, err := binary.Decode(d.next(binary.Size(into)), order, into)
	d.require(err == nil)
}

func (d *decoder) record() *offload.Record {
	var f fixedPart
	d.fixed(&f)
	r := &offload.Record{Term: f.Term, Preface: f.Preface, Label: offload.Label{
		Start: time.Unix(0, f.Start), Entrypoint: f.Entrypoint, Router: f.Router, Service: f.Service, Pool: f.Pool,
		TLS: f.TLS, Postgres: f.Postgres,
	}}
	r.Peers[0].PeerState, r.Peers[1].PeerState = f.Client, f.Server
	for _, a := range addrsOf(r) {
		ip, _ := netip.AddrFromSlice(d.text()) // the peers' addresses are checked below
		*a = netip.AddrPortFrom(ip, order.Uint16(d.next(2)))
	}
	r.ServerName = bytes.Clone(d.text())
	r.ALPN = bytes.Clone(d.text())
	for _, p := range r.Peers {
		d.require(max(p.ScaleFrom, p.ScaleTo) <= maxWindowScale)
		for _, ip := range []netip.Addr{p.Remote.Addr(), p.Local.Addr()} {
			d.require(ip.IsValid() && !ip.Is4In6() && ip.Is4() == r.Called().Is4())
		}
	}
	return r
}
