package inventory

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/weirlb/weir/internal/provider"
)

// A node divides its list into pieces by a hash of the names, so that a changed container costs only one piece.
const (
	MaxPieces  = 32       // per node; their checksums must fit into a cluster record
	maxPiece   = 1 << 20  // bytes, uncompressed
	maxObject  = 64 << 10 // bytes
	maxObjects = 4096     // per piece
	maxName    = 512      // bytes
)

// Sum identifies a piece by its content.
type Sum uint64

// object is the wire format of a provider.Object. Fields may be added; any other change requires a new Format.
type object struct {
	Name     string            `json:"name"`
	Base     string            `json:"base"`
	Labels   map[string]string `json:"labels,omitempty"`
	Ready    bool              `json:"ready,omitempty"`
	Created  int64             `json:"created,omitempty"` // seconds since 1970
	Nanos    int               `json:"nanos,omitempty"`   // the fraction of Created
	Networks []network         `json:"networks,omitempty"`
	Ports    []port            `json:"ports,omitempty"`
}

type network struct {
	Name string     `json:"name"`
	Addr netip.Addr `json:"addr"`
}

type port struct {
	Number uint16         `json:"number"`
	UDP    bool           `json:"udp,omitempty"`
	Host   netip.AddrPort `json:"host,omitzero"` // reachable from all nodes
	Shared bool           `json:"shared,omitempty"`
}

func objectOf(o provider.Object) object {
	out := object{Name: o.Name, Base: o.Base, Labels: o.Labels, Ready: o.Ready, Created: o.Created.Unix()}
	out.Nanos = o.Created.Nanosecond()
	for _, n := range o.Networks {
		out.Networks = append(out.Networks, network{n.Name, n.Addr})
	}
	for _, p := range o.Ports {
		out.Ports = append(out.Ports, port{p.Number, p.UDP, p.Host, p.Shared})
	}
	return out
}

func (o object) toProvider() provider.Object {
	created := time.Unix(o.Created, int64(o.Nanos))
	out := provider.Object{Name: o.Name, Base: o.Base, Labels: o.Labels, Ready: o.Ready, Created: created, Remote: true}
	for _, n := range o.Networks {
		out.Networks = append(out.Networks, provider.Network{Name: n.Name, Addr: n.Addr})
	}
	for _, p := range o.Ports {
		out.Ports = append(out.Ports,
			provider.Port{Number: p.Number, UDP: p.UDP, Host: p.Host, Public: p.Host.IsValid(), Shared: p.Shared})
	}
	return out
}

// check returns an error if other nodes cannot use the object. loopback allows loopback addresses, as in tests.
func (o object) check(loopback bool) error {
	for _, name := range []string{o.Name, o.Base} {
		if name == "" || len(name) > maxName ||
			strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }) {
			return errors.New("a name that is missing, too long or not printable")
		}
	}
	for _, n := range o.Networks {
		if err := checkAddr(n.Addr, loopback); err != nil {
			return err
		}
	}
	for _, p := range o.Ports {
		if !p.Host.IsValid() {
			continue
		}
		if err := checkAddr(p.Host.Addr(), loopback); err != nil {
			return err
		}
	}
	return nil
}

// checkAddr returns an error if an address is meaningless, or means something else, on another machine.
func checkAddr(a netip.Addr, loopback bool) error {
	if !a.IsValid() || a.IsUnspecified() || a.IsMulticast() || a.Zone() != "" || (a.Unmap().IsLoopback() && !loopback) {
		return fmt.Errorf("%q is not an address for other machines", a)
	}
	return nil
}

// Pieces are the compressed pieces of a list.
type Pieces map[Sum][]byte

// Pack divides a list into pieces, and reuses the unchanged ones in before. left names invalid or oversized objects.
func Pack(objects []provider.Object, before Pieces) (pieces Pieces, left []string, err error) {
	var texts [MaxPieces][]byte
	var counts [MaxPieces]int
	for _, o := range slices.SortedFunc(slices.Values(objects), provider.ByName) {
		one := objectOf(o)
		text, err := json.Marshal(one)
		if err != nil {
			return nil, nil, err
		}
		i := pieceOf(o.Name)
		if one.check(true) != nil || len(text) > maxObject || len(texts[i])+len(text)+1 > maxPiece ||
			counts[i] == maxObjects {
			left = append(left, o.Name)
			continue
		}
		texts[i] = append(append(texts[i], text...), '\n')
		counts[i]++
	}
	pieces = make(Pieces)
	for _, text := range texts {
		if len(text) == 0 {
			continue
		}
		sum := sumOf(text)
		if pieces[sum] = before[sum]; pieces[sum] == nil {
			if pieces[sum], err = compress(text); err != nil {
				return nil, nil, err
			}
		}
	}
	return pieces, left, nil
}

func pieceOf(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) % MaxPieces }

// Sums returns the checksums, sorted.
func (p Pieces) Sums() []Sum { return slices.Sorted(maps.Keys(p)) }

func sumOf(text []byte) Sum {
	sum := sha256.Sum256(text)
	return Sum(binary.BigEndian.Uint64(sum[:]))
}

func compress(text []byte) ([]byte, error) {
	var out bytes.Buffer
	zip, err := gzip.NewWriterLevel(&out, gzip.BestSpeed)
	if err != nil {
		return nil, err
	}
	_, err = zip.Write(text)
	err = errors.Join(err, zip.Close())
	return out.Bytes(), err
}

// unpack decompresses and validates a piece.
func unpack(packed []byte, loopback bool) (Sum, []provider.Object, error) {
	zip, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return 0, nil, err
	}
	text, err := io.ReadAll(io.LimitReader(zip, maxPiece+1))
	if err != nil {
		return 0, nil, err
	}
	if len(text) > maxPiece {
		return 0, nil, fmt.Errorf("a piece of more than %d bytes", maxPiece)
	}
	var all []provider.Object
	for dec := json.NewDecoder(bytes.NewReader(text)); ; {
		var o object
		err := dec.Decode(&o)
		if errors.Is(err, io.EOF) {
			return sumOf(text), all, nil
		}
		if err == nil {
			err = o.check(loopback)
		}
		if err == nil && len(all) == maxObjects {
			err = fmt.Errorf("a piece of more than %d containers", maxObjects)
		}
		if err != nil {
			return 0, nil, err
		}
		all = append(all, o.toProvider())
	}
}
