package nat

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"
)

// dsrEntry is a connection in a map of direct server return.
type dsrEntry struct {
	flow  tuple
	mark  uint32
	stage int
	idle  time.Duration // since the client's last packet
}

func (e tuple) dsrKey() []byte {
	return slices.Concat(e.from.Addr().AsSlice(), portBytes(e.from), portBytes(e.to))
}

// dsrReader reads entries. Unlike package nftables, it can look up a single key.
type dsrReader struct {
	table  string
	socket *os.File // opened by the first request
	buffer []byte   // large, because the kernel walks a map from its start for each read
}

func (r *dsrReader) close() {
	if r.socket != nil {
		_ = r.socket.Close()
		r.socket = nil
	}
}

// list returns the open connections of a service. It stops when it has more than limit.
func (r *dsrReader) list(s *pinService, limit int) ([]dsrEntry, error) {
	return r.get(s, dsrOpen, nil, limit)
}

// find looks up an open or closing connection.
func (r *dsrReader) find(s *pinService, flow tuple) (e dsrEntry, found bool, err error) {
	for _, stage := range [...]int{dsrOpen, dsrClosing} {
		entries, err := r.get(s, stage, flow.dsrKey(), 1)
		if err != nil {
			return e, false, err
		}
		if len(entries) > 0 {
			return entries[0], true, nil
		}
	}
	return e, false, nil
}

// get returns the entry with a key, or lists the entries if the key is nil. A missing map has no entries.
func (r *dsrReader) get(s *pinService, stage int, key []byte, limit int) (entries []dsrEntry, err error) {
	if r.socket == nil {
		if r.socket, err = openNetfilter(); err != nil {
			return nil, err
		}
		r.buffer = make([]byte, 1<<16)
	}
	_ = r.socket.SetDeadline(time.Now().Add(dumpTimeout)) // the socket supports deadlines
	_, err = r.socket.Write(elementRequest(familyOf(s.ip), r.table, dsrStages[stage].prefix+encode(s.name), key))
	parse := func(_, _ uint16, body []byte) bool {
		for _, element := range attributes(attrs(body).get(unix.NFTA_SET_ELEM_LIST_ELEMENTS)) {
			if e, ok := parseDSREntry(element, s.ip, stage); ok {
				entries = append(entries, e)
			}
		}
		return key == nil && len(entries) <= limit
	}
	for ended := false; !ended && err == nil; {
		var n int
		if n, err = r.socket.Read(r.buffer); err == nil {
			ended, err = eachBody(r.buffer[:n], unix.NFNL_SUBSYS_NFTABLES, parse)
		}
	}
	if len(entries) > limit || (err != nil && !errors.Is(err, unix.ENOENT)) {
		r.close() // the next request must not get the rest of this response
		return entries, err
	}
	return entries, nil
}

func elementRequest(f family, table, set string, key []byte) []byte {
	flags := uint16(unix.NLM_F_REQUEST)
	b := make([]byte, headerSize)
	b[unix.SizeofNlMsghdr] = f.protocol
	b = appendAttribute(b, unix.NFTA_SET_ELEM_LIST_TABLE, []byte(table+"\x00"))
	b = appendAttribute(b, unix.NFTA_SET_ELEM_LIST_SET, []byte(set+"\x00"))
	if key == nil {
		flags |= unix.NLM_F_DUMP
	} else {
		value := appendAttribute(nil, unix.NFTA_DATA_VALUE, key)
		element := appendAttribute(nil, unix.NLA_F_NESTED|unix.NFTA_SET_ELEM_KEY, value)
		list := appendAttribute(nil, unix.NLA_F_NESTED|unix.NFTA_LIST_ELEM, element)
		b = appendAttribute(b, unix.NLA_F_NESTED|unix.NFTA_SET_ELEM_LIST_ELEMENTS, list)
	}
	binary.NativeEndian.PutUint32(b, uint32(len(b)))
	binary.NativeEndian.PutUint16(b[4:], unix.NFNL_SUBSYS_NFTABLES<<8|unix.NFT_MSG_GETSETELEM)
	binary.NativeEndian.PutUint16(b[6:], flags)
	return b
}

func parseDSREntry(element attrs, ip netip.Addr, stage int) (e dsrEntry, ok bool) {
	key := element.data(unix.NFTA_SET_ELEM_KEY)
	mark := element.data(unix.NFTA_SET_ELEM_DATA)
	n := int(familyOf(ip).addrBytes)
	if len(key) != n+8 || len(mark) != 4 {
		return e, false
	}
	left := time.Duration(parseUint(element.get(unix.NFTA_SET_ELEM_EXPIRATION))) * time.Millisecond
	flow := tuple{unix.IPPROTO_TCP, addrPortAt(key, key[n:], n), addrPortAt(ip.AsSlice(), key[n+4:], n)}
	return dsrEntry{flow, binary.NativeEndian.Uint32(mark), stage, dsrStages[stage].timeout - left}, true
}

func deleteDSREntries(table string, s *pinService, entries []dsrEntry) error {
	conn, err := dialNftables()
	if err != nil {
		return err
	}
	var elements dsrConnections
	for _, e := range entries {
		elements[e.stage] = append(elements[e.stage], nftables.SetElement{Key: e.flow.dsrKey(), Val: native32(e.mark)})
	}
	f := familyOf(s.ip)
	for stage, m := range dsrMaps(f.table(table), f, encode(s.name)) {
		err = errors.Join(err, deleteElements(conn, m, elements[stage]))
	}
	return err
}
