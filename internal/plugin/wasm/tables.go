package wasm

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
)

// maxTableEntries limits all tables of an instance together. An entry takes 8 bytes.
const maxTableEntries = 1 << 20

var errTables = errors.New("the module's tables are malformed or too large")

// limitTables returns a module in which every table has a maximum size. wazero's memory limit does not cover tables, so
// table.grow could otherwise allocate 32 GiB.
func limitTables(code []byte) ([]byte, error) {
	const headerSize, tableSection = 8, 4
	if len(code) < headerSize || !bytes.HasPrefix(code, []byte("\x00asm")) {
		return nil, errors.New("not a WebAssembly module")
	}
	out := slices.Clone(code[:headerSize])
	for rest := code[headerSize:]; len(rest) > 0; {
		size, n := binary.Uvarint(rest[1:])
		if n <= 0 || size > uint64(len(rest)-1-n) {
			return nil, errors.New("the module is truncated")
		}
		id, section := rest[0], rest[1+n:][:size]
		rest = rest[1+n:][size:]
		if id == tableSection {
			if section = limitTableSection(bytes.NewReader(section)); section == nil {
				return nil, errTables
			}
		}
		out = append(binary.AppendUvarint(append(out, id), uint64(len(section))), section...)
	}
	return out, nil
}

// limitTableSection returns nil if it does not accept the section.
func limitTableSection(r *bytes.Reader) []byte {
	const funcRef, externRef, hasMax = 0x70, 0x6f, 1
	var failed error
	next := func() uint64 {
		n, err := binary.ReadUvarint(r)
		failed = cmp.Or(failed, err)
		return n
	}
	count := next()
	out := binary.AppendUvarint(nil, count)
	for range count {
		kind, flags, initial, limit := next(), next(), next(), maxTableEntries/count
		if flags == hasMax {
			limit = min(limit, next())
		}
		if failed != nil || (kind != funcRef && kind != externRef) || flags > hasMax || initial > limit {
			return nil
		}
		out = binary.AppendUvarint(binary.AppendUvarint(append(out, byte(kind), hasMax), initial), limit)
	}
	if failed != nil || r.Len() > 0 {
		return nil
	}
	return out
}
