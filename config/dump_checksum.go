package config

import (
	"crypto/sha256"
	"encoding/binary"
	"io"

	"go.yaml.in/yaml/v3"
)

// Sum returns a checksum of the effective configuration, which is equal if Dump is equal. It hashes the nodes, because
// writing the text for ten thousand services takes seconds and a gigabyte.
func (c *Config) Sum() (sum [sha256.Size]byte) {
	h, d := sha256.New(), &dumper{config: c, sums: true}
	d.hashNode(h, d.outline())
	h.Sum(sum[:0])
	return sum
}

// hashNode writes a node of the outline to a hash.
func (d *dumper) hashNode(h io.Writer, n *yaml.Node) {
	if !d.isDeferred(n) {
		_, _ = h.Write(appendNodeHeader(nil, n, len(n.Content))) // a hash never fails
		for _, inner := range n.Content {
			d.hashNode(h, inner)
		}
		return
	}
	objects, used := d.deferred[n], d.used
	names := dumpedNames(objects)
	b := appendNodeHeader(nil, n, 2*len(names))
	_, _ = h.Write(b)
	for _, name := range names {
		d.used = used
		b = appendNode(b[:0], d.text(name))
		b = appendNode(b, d.member(objects, name))
		_, _ = h.Write(b)
	}
}

func appendNode(b []byte, n *yaml.Node) []byte {
	b = appendNodeHeader(b, n, len(n.Content))
	for _, inner := range n.Content {
		b = appendNode(b, inner)
	}
	return b
}

// appendNodeHeader encodes a node without its children. The lengths make the encoding unambiguous.
func appendNodeHeader(b []byte, n *yaml.Node, children int) []byte {
	b = append(b, byte(n.Kind))
	b = binary.AppendUvarint(b, uint64(len(n.Tag)))
	b = binary.AppendUvarint(b, uint64(len(n.Value)))
	b = binary.AppendUvarint(b, uint64(children))
	return append(append(b, n.Tag...), n.Value...)
}
