package nat

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// attrs holds netlink attributes.
type attrs []byte

// get returns the value at a path of nested attributes, or nil.
func (a attrs) get(path ...uint16) attrs {
	if len(path) == 0 {
		return a
	}
	for kind, value := range attributes(a) {
		if kind == path[0] {
			return attrs(value).get(path[1:]...)
		}
	}
	return nil
}

func (a attrs) number(path ...uint16) uint32 { return uint32(parseUint(a.get(path...))) }
func (a attrs) text(kind uint16) string      { return unix.ByteSliceToString(a.get(kind)) }
func (a attrs) data(kind uint16) []byte      { return a.get(kind, unix.NFTA_DATA_VALUE) }

// nftReader reads the rules of other programs on demand, and keeps them until the ruleset changes. Package nftables
// cannot be used, because it silently omits the expressions that it does not know.
type nftReader struct {
	generation uint32
	responses  map[nftQuery][]attrs
	err        error // of the first query that failed
}

type nftQuery struct {
	kind        netlink.HeaderType
	family      byte
	table, name string // the name of a chain or a set
}

func (q nftQuery) send() (all []attrs, err error) {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	request := netlink.Message{
		Header: netlink.Header{Type: unix.NFNL_SUBSYS_NFTABLES<<8 | q.kind, Flags: netlink.Request},
		Data:   []byte{q.family, 0, 0, 0},
	}
	if q.kind != unix.NFT_MSG_GETGEN && q.kind != unix.NFT_MSG_GETSET {
		request.Header.Flags |= netlink.Dump
	}
	if q.table != "" { // sets and their elements use the same numbers
		request.Data = appendAttribute(request.Data, unix.NFTA_RULE_TABLE, []byte(q.table+"\x00"))
		request.Data = appendAttribute(request.Data, unix.NFTA_RULE_CHAIN, []byte(q.name+"\x00"))
	}
	messages, err := conn.Execute(request)
	for _, m := range messages {
		if len(m.Data) > 4 {
			all = append(all, m.Data[4:])
		}
	}
	return all, err
}

func (r *nftReader) read(q nftQuery) []attrs {
	all, known := r.responses[q]
	if !known {
		var err error
		all, err = q.send()
		r.err = cmp.Or(r.err, err)
		r.responses[q] = all
	}
	return all
}

// refresh forgets the responses if they may be outdated or incomplete, and reports whether it did.
func (r *nftReader) refresh() bool {
	before := r.generation
	response, _ := nftQuery{kind: unix.NFT_MSG_GETGEN}.send()
	if len(response) == 1 {
		r.generation = response[0].number(unix.NFTA_GEN_ID)
		if r.generation == before && r.err == nil {
			return false
		}
	}
	r.responses = make(map[nftQuery][]attrs)
	r.err = nil
	return true
}

// inputChains returns the chains of other programs that see a family's packets for local sockets.
func (r *nftReader) inputChains(f family) (all []inputChain) {
	for _, id := range []byte{unix.NFPROTO_INET, f.protocol} {
		active := make(map[string]bool)
		for _, t := range r.read(nftQuery{kind: unix.NFT_MSG_GETTABLE, family: id}) {
			active[t.text(unix.NFTA_TABLE_NAME)] = t.number(unix.NFTA_TABLE_FLAGS)&unix.NFT_TABLE_F_DORMANT == 0
		}
		for _, c := range r.read(nftQuery{kind: unix.NFT_MSG_GETCHAIN, family: id}) {
			hook := c.get(unix.NFTA_CHAIN_HOOK)
			afterDNAT := hook != nil && hook.number(unix.NFTA_HOOK_HOOKNUM) == unix.NF_INET_PRE_ROUTING &&
				nftables.ChainPriority(hook.number(unix.NFTA_HOOK_PRIORITY)) >= *nftables.ChainPriorityNATDest &&
				c.text(unix.NFTA_CHAIN_TYPE) == "filter"
			if hook.number(unix.NFTA_HOOK_HOOKNUM) != unix.NF_INET_LOCAL_IN && !afterDNAT {
				continue
			}
			table, chain := c.text(unix.NFTA_CHAIN_TABLE), c.text(unix.NFTA_CHAIN_NAME)
			if !active[table] || strings.HasPrefix(table, "weir_") || table == firewalldReloadTable {
				continue
			}
			policy := accepted
			if c.number(unix.NFTA_CHAIN_POLICY) == uint32(nftables.ChainPolicyDrop) {
				policy = dropped
			}
			name := fmt.Sprintf("chain %s of the table %s %s", chain, familyNames[nftables.TableFamily(id)], table)
			chainFates := func(p packetClass) fates {
				run := nftRun{r, id, table, p, make(map[string]fates)}
				return run.chain(chain).replace(returned, policy)
			}
			if afterDNAT {
				chainFates = onlyByDestination(chainFates)
			}
			all = append(all, inputChain{name, chainFates})
		}
	}
	return all
}

// onlyByDestination wraps a chain that forwarded packets pass too, but with their server as the destination. It ignores
// a chain that may drop the clients' packets whatever their destination.
func onlyByDestination(run func(packetClass) fates) func(packetClass) fates {
	return func(p packetClass) fates {
		elsewhere := p
		elsewhere.dest = exactly(make([]byte, p.family.addrBytes)...)
		elsewhere.port = portSpan(0, 0)
		if run(elsewhere)&dropped != 0 {
			return accepted
		}
		return run(p)
	}
}

// elements returns the elements of a set by key. The end of an interval precedes the start of the next one, and an
// element without a key is last.
func (r *nftReader) elements(q nftQuery) (all []attrs) {
	if sorted, known := r.responses[q]; known {
		return sorted
	}
	for _, message := range r.read(q) {
		for _, element := range attributes(message.get(unix.NFTA_SET_ELEM_LIST_ELEMENTS)) {
			all = append(all, element)
		}
	}
	slices.SortFunc(all, func(a, b attrs) int {
		x, y := a.data(unix.NFTA_SET_ELEM_KEY), b.data(unix.NFTA_SET_ELEM_KEY)
		return cmp.Or(len(y)-len(x), bytes.Compare(x, y),
			cmp.Compare(b.number(unix.NFTA_SET_ELEM_FLAGS), a.number(unix.NFTA_SET_ELEM_FLAGS)))
	})
	r.responses[q] = all
	return all
}

func endsInterval(element attrs) bool {
	return element.number(unix.NFTA_SET_ELEM_FLAGS)&unix.NFT_SET_ELEM_INTERVAL_END != 0
}
