package announce

import (
	"bytes"
	"compress/zlib"
	"encoding/json"
	"io"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/server/internal/node"
)

// A node's offers are compressed JSON, split into numbered records. The checksum reveals a mixture of two versions.
const (
	maxOfferRecords = 256
	maxOfferText    = 4 << 20
	maxMissing      = 16 // names in an offer
)

// offer says what a node serves at some addresses, or would serve after a takeover.
type offer struct {
	Addrs   []netip.Addr `json:"addrs"`
	Fault   string       `json:"fault,omitempty"`   // why the node cannot attract their clients
	Ports   []string     `json:"ports,omitempty"`   // sorted
	Blocked []string     `json:"blocked,omitempty"` // the ports that its firewall closes, and nat.ICMPv6; sorted
	Served  int          `json:"served,omitempty"`  // services with a usable server
	Missing []string     `json:"missing,omitempty"` // the first of the other services

	Unrouted []string `json:"unrouted,omitempty"` // the IP versions without a default route; sorted
}

// offers holds one node's offers by address. It is nil if they are unknown, as for an earlier release.
type offers map[netip.Addr]*offer

func offerKey(index int) cluster.Key {
	return cluster.Key([]byte{clustertag.OfferRecord, byte(index)})
}

// encodeOffers returns the values of the records, or nil if the offers are too large.
func encodeOffers(list []*offer) [][]byte {
	var b bytes.Buffer
	w := zlib.NewWriter(&b)
	_ = json.NewEncoder(w).Encode(list) // the type is supported, and a buffer never fails
	_ = w.Close()
	if b.Len() > maxOfferRecords*cluster.MaxValue {
		return nil
	}
	return slices.Collect(slices.Chunk(b.Bytes(), cluster.MaxValue))
}

// decodeOffers parses the joined result of encodeOffers.
func decodeOffers(b []byte) offers {
	r, err := zlib.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil
	}
	var list []offer
	text, err := io.ReadAll(io.LimitReader(r, maxOfferText))
	if err != nil || json.Unmarshal(text, &list) != nil {
		return nil
	}
	all := make(offers)
	for i := range list {
		for _, ip := range list[i].Addrs {
			all[ip] = &list[i]
		}
	}
	return all
}

// publishOffers replaces this node's offers. Records that remain from a longer version follow the end of the stream.
func publishOffers(self *node.Member, list []*offer) error {
	values := encodeOffers(list)
	if values == nil {
		return self.Delete(offerKey(0))
	}
	for i, value := range values {
		if err := self.Set(offerKey(i), value); err != nil {
			return err
		}
	}
	return nil
}

// readOffers returns the offers of the members, including this node.
func readOffers(self *node.Member) map[string]offers {
	joined := make(map[string][]byte)
	// Read fails only if the node has stopped.
	_ = self.Read(func(store *cluster.Store, members cluster.Members, _ *cluster.OperatorOrders) {
		for name, member := range members {
			for i := range maxOfferRecords {
				r, ok := store.Get(name, offerKey(i))
				if !ok || (name != self.Name && r.Boot != member.Boot) {
					break
				}
				joined[name] = append(joined[name], r.Value...)
			}
		}
	})
	all := make(map[string]offers)
	for name, b := range joined {
		all[name] = decodeOffers(b)
	}
	return all
}
