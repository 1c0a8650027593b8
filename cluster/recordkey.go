package cluster

import (
	"encoding/binary"
	"net/netip"

	"github.com/cespare/xxhash/v2"

	"github.com/weirlb/weir/internal/clustertag"
)

// Kind is the type of a record: the first byte of its key. Records of a kind that a node does not know are kept and
// relayed like all others, so that nodes of different releases can share a cluster.
type Kind byte

const (
	KindHealth  Kind = clustertag.HealthRecord  // what the member observed of a backend: a Report
	KindOrder   Kind = clustertag.OrderRecord   // the member's copy of an operator's order: an OperatorOrder
	KindConfig  Kind = clustertag.ConfigRecord  // checksum of the configuration that the member runs
	KindTable   Kind = clustertag.TableRecord   // checksum of the Maglev table that the member computed for a service
	KindKeyRing Kind = clustertag.KeyRingRecord // the member's copy of the encryption keys: a KeyRing
	KindLeave   Kind = clustertag.LeaveRecord   // the member is about to leave; no value
	KindFile    Kind = clustertag.FileRecord    // the member's state file has a problem: a byte of fileState
	KindData    Kind = clustertag.DataRecord    // the member understands the data of Node.Send: a byte with the version, which the program chooses

	// KindInventory describes what runs on the member's machine, in bytes that only the program understands.
	KindInventory Kind = clustertag.InventoryRecord
)

const (
	KindCertificates Kind = clustertag.CertificatesRecord // what the member does about the certificates of the cluster, and a checksum of those it has
	KindTickets      Kind = clustertag.TicketsRecord      // secrets of the member's TLS session tickets
	KindTraffic      Kind = clustertag.TrafficRecord      // the member's total rates, in bytes that only the program understands
)

// Key identifies a record among those of one member. All members use the same key for the same thing. It is binary: a
// Kind, then what that kind needs.
type Key string

// Kind returns the key's first byte, 0 for the empty key.
func (k Key) Kind() Kind {
	if k == "" {
		return 0
	}
	return Kind(k[0])
}

// BackendID identifies a backend on all nodes: a hash of its service and address. The probability that two of 10,000
// backends share one is 3 in 10^12.
type BackendID uint64

// IDOf returns the identity of a service's backend at an address. An IPv4-mapped IPv6 address counts as the IPv4
// address.
func IDOf(service string, addr netip.AddrPort) BackendID {
	addr = netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
	return BackendID(xxhash.Sum64String(service + "\x00" + addr.String()))
}

// SpecOf returns the hash of a probe definition, which the caller has to write in one canonical form. Reports on one
// backend by different probes have different keys, so they are never counted together.
func SpecOf(definition string) uint64 { return xxhash.Sum64String(definition) }

// healthKeySize is the size of a key of KindHealth: kind, backend, probe definition.
const healthKeySize = 1 + 8 + 8

// HealthKey returns the key of reports on a backend by a probe definition.
func HealthKey(id BackendID, spec uint64) Key {
	b := append(make([]byte, 0, healthKeySize), byte(KindHealth))
	b = binary.BigEndian.AppendUint64(b, uint64(id))
	return Key(binary.BigEndian.AppendUint64(b, spec))
}

// backend returns the backend and probe definition in a key of KindHealth; ok is false for other keys.
func (k Key) backend() (id BackendID, spec uint64, ok bool) {
	if k.Kind() != KindHealth || len(k) != healthKeySize {
		return 0, 0, false
	}
	b := []byte(k[1:])
	return BackendID(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint64(b[8:]), true
}

// ConfigKey returns the key of the configuration's checksum.
func ConfigKey() Key { return Key(KindConfig) }

// TableKey returns the key of the checksum of a service's Maglev table.
func TableKey(service string) Key { return Key(KindTable) + Key(service) }
