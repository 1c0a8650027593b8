package config

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"io"

	"go.yaml.in/yaml/v3"
)

// Sum returns a checksum of the effective configuration, which is equal if Dump is equal. It hashes the tree, because
// writing the text for ten thousand services takes seconds and a gigabyte.
func (c *Config) Sum() (sum [sha256.Size]byte) {
	h := sha256.New()
	addNode(h, c.tree(dumper{}))
	h.Sum(sum[:0])
	return sum
}

// addNode hashes a node. The lengths make the encoding unambiguous.
func addNode(h hash.Hash, n *yaml.Node) {
	var b [1 + 3*binary.MaxVarintLen64]byte
	head := append(b[:0], byte(n.Kind))
	head = binary.AppendUvarint(head, uint64(len(n.Tag)))
	head = binary.AppendUvarint(head, uint64(len(n.Value)))
	head = binary.AppendUvarint(head, uint64(len(n.Content)))
	_, _ = h.Write(head) // never fails
	_, _ = io.WriteString(h, n.Tag)
	_, _ = io.WriteString(h, n.Value)
	for _, inner := range n.Content {
		addNode(h, inner)
	}
}
