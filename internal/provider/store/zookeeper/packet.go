package zookeeper

import "encoding/binary"

// packet is a request, or a part of one. Its methods append a value.
type packet []byte

func (p packet) int32(v int32) packet { return binary.BigEndian.AppendUint32(p, uint32(v)) }
func (p packet) int64(v int64) packet { return binary.BigEndian.AppendUint64(p, uint64(v)) }
func (p packet) text(v string) packet { return append(p.int32(int32(len(v))), v...) }

func (p packet) bool(v bool) packet {
	if v {
		return append(p, 1)
	}
	return append(p, 0)
}

// reader decodes a response. If the response is too short, bad is set and all further values are zero.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.bad, r.rest = true, nil
		return nil
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) readInt32() int32 {
	if b := r.take(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (r *reader) readInt64() int64 {
	if b := r.take(8); b != nil {
		return int64(binary.BigEndian.Uint64(b))
	}
	return 0
}

// readText reads a string. The length -1 encodes null.
func (r *reader) readText() string {
	if n := r.readInt32(); n > 0 {
		return string(r.take(int(n)))
	}
	return ""
}
