package limit

import (
	"encoding/binary"
	"errors"

	"github.com/weirlb/weir/internal/clustertag"
)

// A datagram is the version, the run of its sender, a sequence number, and sections until its end. A section is the ID of a limit, the
// length of its entries in bytes, and the entries. Nodes skip the sections of limits that they do not have.
const (
	datagramVersion = clustertag.Limits
	datagramHead    = 1 + 8 + 8
	sectionHead     = 8 + 2
	maxEntry        = 3 * binary.MaxVarintLen64
)

var errMalformed = errors.New("malformed message about limits")

// writer packs entries into datagrams.
type writer struct {
	run, sequence uint64
	size          int

	done    [][]byte
	b       []byte // not yet full; empty = none is begun
	limit   uint64
	section int // where the current section of b begins; 0 = there is none
}

// begin says to which limit the next entries belong.
func (w *writer) begin(limit uint64) { w.limit, w.section = limit, 0 }

// add adds an entry of up to three numbers.
func (w *writer) add(numbers ...uint64) {
	if need := sectionHead + maxEntry; len(w.b)+need > w.size && len(w.b) > 0 {
		w.done = append(w.done, w.b)
		w.b, w.section = nil, 0
	}
	if len(w.b) == 0 {
		w.sequence++
		w.b = append(make([]byte, 0, w.size), datagramVersion)
		w.b = binary.BigEndian.AppendUint64(w.b, w.run)
		w.b = binary.BigEndian.AppendUint64(w.b, w.sequence)
	}
	if w.section == 0 {
		w.section = len(w.b)
		w.b = append(binary.BigEndian.AppendUint64(w.b, w.limit), 0, 0)
	}
	for _, n := range numbers {
		w.b = binary.AppendUvarint(w.b, n)
	}
	binary.BigEndian.PutUint16(w.b[w.section+8:], uint16(len(w.b)-w.section-sectionHead))
}

// datagrams returns all datagrams.
func (w *writer) datagrams() [][]byte {
	if len(w.b) == 0 {
		return w.done
	}
	return append(w.done, w.b)
}

// reader reads a datagram. After the first error it returns zero values, and err stays.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) take(n int) []byte {
	if n > len(r.rest) {
		r.rest, r.err = nil, errMalformed
		return make([]byte, n)
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

// head reads the beginning. The datagrams of later versions are empty for this one.
func (r *reader) head() (run, sequence uint64, err error) {
	b := r.take(datagramHead)
	if b[0] != datagramVersion {
		r.rest = nil
	}
	return binary.BigEndian.Uint64(b[1:]), binary.BigEndian.Uint64(b[9:]), r.err
}

// section reads the ID of a limit and returns a reader of its entries.
func (r *reader) section() (limit uint64, entries *reader) {
	head := r.take(sectionHead)
	return binary.BigEndian.Uint64(head), &reader{rest: r.take(int(binary.BigEndian.Uint16(head[8:]))), err: r.err}
}

// number reads a number, at most limit.
func (r *reader) number(limit uint64) uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.rest, r.err = nil, errMalformed
		return 0
	}
	r.rest = r.rest[n:]
	return min(v, limit)
}
