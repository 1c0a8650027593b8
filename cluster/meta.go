package cluster

import "encoding/binary"

// metaVersion is the first byte of a node's metadata.
const metaVersion = 1

// meta is the metadata that memberlist distributes for a node. memberlist panics if it is larger than 512 bytes. It
// does not change while the node runs.
type meta struct {
	boot      uint64
	version   string
	lifelines bool // it accepts them; without this flag, 0.6.0 takes a node for one before 0.5.0
}

func (m meta) encode() []byte {
	b := appendString(binary.AppendUvarint([]byte{metaVersion}, m.boot), m.version[:min(len(m.version), maxVersion)])
	if m.lifelines {
		b = append(b, lifelineMark)
	}
	return b
}

// parseMeta reads metadata. If it comes from an unknown release, the result is empty.
func parseMeta(b []byte) meta {
	r := &reader{rest: b}
	if r.byte("the version") != metaVersion {
		return meta{}
	}
	m := meta{boot: r.uvarint("a boot", MaxBoot), version: string(r.bytes("a version", maxVersion))}
	if r.err != nil || (m.version != "" && nameError(m.version, maxVersion) != nil) {
		return meta{}
	}
	m.lifelines = len(r.rest) > 0 && r.rest[0] == lifelineMark
	return m
}
