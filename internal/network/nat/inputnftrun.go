package nat

import (
	"bytes"
	"maps"
	"slices"

	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// nftRun runs the chains of an nftables table on a class of packets.
type nftRun struct {
	reader  *nftReader
	family  byte
	table   string
	packet  packetClass
	visited map[string]fates
}

func (r *nftRun) read(kind netlink.HeaderType, name string) []attrs {
	return r.reader.read(nftQuery{kind, r.family, r.table, name})
}

func (r *nftRun) chain(name string) fates {
	if f, known := r.visited[name]; known {
		return f
	}
	r.visited[name] = dropped // rules that change while they are read can form a loop
	f := continued
	for _, rule := range r.read(unix.NFT_MSG_GETRULE, name) {
		if f&continued != 0 {
			f = f.replace(continued, r.rule(rule))
		}
	}
	r.visited[name] = f.replace(continued, returned)
	return r.visited[name]
}

func (r *nftRun) rule(rule attrs) fates {
	regs, m := make(registers), always
	for _, item := range attributes(rule.get(unix.NFTA_RULE_EXPRESSIONS)) {
		if m == never {
			break
		}
		name, e := attrs(item).text(unix.NFTA_EXPR_NAME), attrs(item).get(unix.NFTA_EXPR_DATA)
		switch {
		case name == "reject", name == "queue":
			return dropped.when(m)
		case name == "target":
			return xtTarget(e.text(unix.NFTA_TARGET_NAME)).when(m)
		case name == "immediate" && e.number(unix.NFTA_IMMEDIATE_DREG) == unix.NFT_REG_VERDICT:
			return r.verdict(e.get(unix.NFTA_IMMEDIATE_DATA)).when(m)
		case name == "lookup" && bytes.Equal(e.get(unix.NFTA_LOOKUP_DREG), native32(unix.NFT_REG_VERDICT)):
			var f fates
			found := r.lookUp(e, regs, func(value attrs) { f |= r.verdict(value) })
			return f.when(min(m, found))
		}
		m = min(m, r.evaluate(name, e, regs))
	}
	return continued
}

func (r *nftRun) verdict(data attrs) fates {
	v := data.get(unix.NFTA_DATA_VERDICT)
	switch expr.VerdictKind(int32(v.number(unix.NFTA_VERDICT_CODE))) {
	case expr.VerdictAccept:
		return accepted
	case expr.VerdictContinue, expr.VerdictBreak:
		return continued
	case expr.VerdictReturn:
		return returned
	case expr.VerdictGoto:
		return r.chain(v.text(unix.NFTA_VERDICT_CHAIN))
	case expr.VerdictJump:
		return r.chain(v.text(unix.NFTA_VERDICT_CHAIN)).replace(returned, continued)
	}
	return dropped
}

// registers holds the loaded values by their offset in bytes.
type registers map[int]span

func offsetOf(register uint32) int {
	if register >= unix.NFT_REG32_00 {
		return 4 * int(register-unix.NFT_REG32_00)
	}
	return 16 * (int(register) - unix.NFT_REG_1)
}

func (r registers) get(register uint32) span { return r[offsetOf(register)] }

// set also forgets the following registers, which an unknown value may cover.
func (r registers) set(register uint32, value span) {
	maps.DeleteFunc(r, func(offset int, _ span) bool { return offset > offsetOf(register) })
	r[offsetOf(register)] = value
}

// evaluate runs an expression without a verdict.
func (r *nftRun) evaluate(name string, e attrs, regs registers) match {
	switch name {
	case "counter", "log":
	case "payload":
		regs.set(e.number(unix.NFTA_PAYLOAD_DREG), r.payload(e).prefix(int(e.number(unix.NFTA_PAYLOAD_LEN))))
	case "meta":
		regs.set(e.number(unix.NFTA_META_DREG), r.meta(e.number(unix.NFTA_META_KEY)))
	case "ct":
		var value span
		switch e.number(unix.NFTA_CT_KEY) {
		case unix.NFT_CT_STATUS:
			value = r.packet.status
		case unix.NFT_CT_STATE:
			value = exactly(native32(ctStateNew)...)
			if r.packet.isNDP() {
				value = exactly(native32(expr.CtStateBitUNTRACKED)...)
			}
		}
		regs.set(e.number(unix.NFTA_CT_DREG), value)
	case "fib":
		var value span
		if e.number(unix.NFTA_FIB_RESULT) == unix.NFT_FIB_RESULT_ADDRTYPE && e.number(unix.NFTA_FIB_FLAGS) == unix.NFTA_FIB_F_DADDR {
			value = exactly(native32(unix.RTN_LOCAL)...)
		}
		regs.set(e.number(unix.NFTA_FIB_DREG), value)
	case "bitwise":
		var value span
		if xor := e.data(unix.NFTA_BITWISE_XOR); len(xor) > 0 && slices.Max(xor) == 0 {
			value = regs.get(e.number(unix.NFTA_BITWISE_SREG)).masked(e.data(unix.NFTA_BITWISE_MASK))
		}
		regs.set(e.number(unix.NFTA_BITWISE_DREG), value)
	case "cmp":
		return compareSpan(regs.get(e.number(unix.NFTA_CMP_SREG)), e.number(unix.NFTA_CMP_OP), e.data(unix.NFTA_CMP_DATA))
	case "range":
		m := regs.get(e.number(unix.NFTA_RANGE_SREG)).within(span{e.data(unix.NFTA_RANGE_FROM_DATA), e.data(unix.NFTA_RANGE_TO_DATA)})
		return m.invertedIf(e.number(unix.NFTA_RANGE_OP) == unix.NFT_RANGE_NEQ)
	case "lookup":
		m := r.lookUp(e, regs, nil)
		clear(regs) // a map overwrites some
		return m.invertedIf(e.number(unix.NFTA_LOOKUP_FLAGS)&unix.NFT_LOOKUP_F_INV != 0)
	case "match":
		return r.packet.xtMatch(e.text(unix.NFTA_MATCH_NAME), e.number(unix.NFTA_MATCH_REV), e.get(unix.NFTA_MATCH_INFO))
	default:
		clear(regs)
		return sometimes
	}
	return always
}

func (r *nftRun) meta(key uint32) span {
	switch key {
	case unix.NFT_META_NFPROTO:
		return exactly(r.packet.family.protocol)
	case unix.NFT_META_L4PROTO:
		return exactly(r.packet.protocol)
	case unix.NFT_META_IIF:
		return r.packet.linkIndex
	case unix.NFT_META_IIFNAME:
		return r.packet.linkName
	case unix.NFT_META_PKTTYPE:
		return exactly(unix.PACKET_HOST)
	}
	return span{}
}

// payload returns the header field at which a load starts.
func (r *nftRun) payload(e attrs) span {
	const portOffset, flagsOffset = 2, 13
	p, offset := r.packet, e.number(unix.NFTA_PAYLOAD_OFFSET)
	network := e.number(unix.NFTA_PAYLOAD_BASE) == unix.NFT_PAYLOAD_NETWORK_HEADER
	transport := e.number(unix.NFTA_PAYLOAD_BASE) == unix.NFT_PAYLOAD_TRANSPORT_HEADER
	switch {
	case network && offset == p.family.source:
		return p.source
	case network && offset == p.family.dest:
		return p.dest
	case network && offset == p.family.nextProto:
		return exactly(p.protocol)
	case transport && offset == portOffset:
		return p.port
	case transport && offset == flagsOffset && p.protocol == unix.IPPROTO_TCP:
		return exactly(tcpSYN)
	}
	return span{}
}

func compareSpan(s span, op uint32, value []byte) match {
	switch op {
	case unix.NFT_CMP_LTE, unix.NFT_CMP_GT:
		return s.within(span{make([]byte, len(value)), value}).invertedIf(op == unix.NFT_CMP_GT)
	case unix.NFT_CMP_GTE, unix.NFT_CMP_LT:
		return s.within(span{value, bytes.Repeat([]byte{0xff}, len(value))}).invertedIf(op == unix.NFT_CMP_LT)
	}
	return s.within(exactly(value...)).invertedIf(op == unix.NFT_CMP_NEQ)
}

// attrKeyEnd is NFTA_SET_ELEM_KEY_END, which sets of concatenated ranges have.
const attrKeyEnd = 10

// lookUp searches the set of a lookup expression. It passes the values that may be found to visit, unless that is nil.
func (r *nftRun) lookUp(e attrs, regs registers, visit func(value attrs)) match {
	name, start := e.text(unix.NFTA_LOOKUP_SET), offsetOf(e.number(unix.NFTA_LOOKUP_SREG))
	var flags uint32
	var keySize int
	for _, set := range r.read(unix.NFT_MSG_GETSET, name) {
		flags = set.number(unix.NFTA_SET_FLAGS)
		keySize = int(set.number(unix.NFTA_SET_KEY_LEN))
	}
	if flags&(unix.NFT_SET_EVAL|unix.NFT_SET_TIMEOUT) != 0 && visit == nil {
		return sometimes // its elements change without a new generation of the ruleset
	}
	isKey := func(s span) bool { return len(regs[start].low) == keySize && s.within(regs[start]) == always }
	if flags&unix.NFT_SET_ANONYMOUS == 0 && visit == nil && slices.ContainsFunc(r.packet.family.unicastSpans(), isKey) {
		return sometimes // a list of addresses may be huge, and hardly has all clients
	}
	found := never
	elements := r.reader.elements(nftQuery{unix.NFT_MSG_GETSETELEM, r.family, r.table, name})
	for i, element := range elements {
		low, high := element.data(unix.NFTA_SET_ELEM_KEY), element.data(attrKeyEnd)
		var m match
		switch {
		case endsInterval(element):
		case low == nil: // the catch-all element, which is last
			m = matchIf(found != always)
		case len(high) == len(low):
			m = regs.within(start, span{low, high})
		case flags&unix.NFT_SET_INTERVAL == 0 || flags&setConcatenated != 0:
			m = regs.within(start, exactly(low...))
		default:
			m = compareSpan(regs[start], unix.NFT_CMP_GTE, low)
			if i+1 < len(elements) && elements[i+1].data(unix.NFTA_SET_ELEM_KEY) != nil {
				m = min(m, compareSpan(regs[start], unix.NFT_CMP_LT, elements[i+1].data(unix.NFTA_SET_ELEM_KEY)))
			}
		}
		found = max(found, m)
		if m != never && visit != nil {
			visit(element.get(unix.NFTA_SET_ELEM_DATA))
		}
	}
	return found
}

// setConcatenated is NFT_SET_CONCAT.
const setConcatenated = 0x80

// within compares the values from an offset on with the fields of a key, which are padded to four bytes.
func (r registers) within(start int, key span) match {
	m := always
	for at := 0; at < len(key.low); {
		value := r[start+at]
		end := min(at+max(len(value.low), 1), len(key.low))
		m = min(m, value.within(span{key.low[at:end], key.high[at:end]}))
		at = (end + 3) &^ 3
	}
	return m
}
