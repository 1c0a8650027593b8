package nat

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"
)

// tuple identifies a flow as its client sees it.
type tuple struct {
	protocol byte
	from, to netip.AddrPort
}

func (f *flow) tuple() tuple { return tuple{f.protocol, f.client, f.local} }

// deleteBatchSize is how many bytes of messages are sent in one system call.
const deleteBatchSize = 32 << 10

// deleteFlows deletes conntrack entries, some of which may be gone already. It does not wait for acknowledgments, because that would delay thousands of other clients.
func deleteFlows(all []tuple) error {
	if len(all) == 0 {
		return nil
	}
	file, err := openNetfilter()
	if err != nil {
		return err
	}
	defer file.Close()
	messages := make([]byte, 0, deleteBatchSize+256)
	for i, e := range all {
		messages = e.appendDelete(messages)
		if len(messages) < deleteBatchSize && i < len(all)-1 {
			continue
		}
		if _, err := file.Write(messages); err != nil {
			return err
		}
		messages = messages[:0]
	}
	return nil
}

func (e tuple) appendDelete(b []byte) []byte {
	family, first := byte(unix.AF_INET), uint16(1) // CTA_IP_V4_SRC; the destination follows
	if e.from.Addr().Is6() {
		family, first = unix.AF_INET6, 3
	}
	start := len(b)
	b = append(b, 0, 0, 0, 0)
	b = binary.NativeEndian.AppendUint16(b, flowDelete)
	b = binary.NativeEndian.AppendUint16(b, unix.NLM_F_REQUEST)
	b = append(b, 0, 0, 0, 0, 0, 0, 0, 0, family, 0, 0, 0)
	b = appendNested(b, attrOriginal, func(b []byte) []byte {
		b = appendNested(b, tupleIP, func(b []byte) []byte {
			return appendAttribute(appendAttribute(b, first, e.from.Addr().AsSlice()), first+1, e.to.Addr().AsSlice())
		})
		return appendNested(b, tupleProtocol, func(b []byte) []byte {
			b = appendAttribute(b, 1, []byte{e.protocol})
			b = appendAttribute(b, 2, binary.BigEndian.AppendUint16(nil, e.from.Port()))
			return appendAttribute(b, 3, binary.BigEndian.AppendUint16(nil, e.to.Port()))
		})
	})
	binary.NativeEndian.PutUint32(b[start:], uint32(len(b)-start))
	return b
}

func appendNested(b []byte, kind uint16, inner func([]byte) []byte) []byte {
	start := len(b)
	b = inner(append(b, 0, 0, 0, 0))
	binary.NativeEndian.PutUint16(b[start:], uint16(len(b)-start))
	binary.NativeEndian.PutUint16(b[start+2:], kind|unix.NLA_F_NESTED)
	return b
}

// appendAttribute appends a netlink attribute with its padding.
func appendAttribute(b []byte, kind uint16, value []byte) []byte {
	b = binary.NativeEndian.AppendUint16(b, uint16(4+len(value)))
	b = append(binary.NativeEndian.AppendUint16(b, kind), value...)
	return append(b, make([]byte, -len(b)&3)...)
}
