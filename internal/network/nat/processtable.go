package nat

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// ownerFlag is NFT_TABLE_F_OWNER, available since Linux 5.12.
const ownerFlag = 2

// processTable is an nftables table owned by one process. The kernel protects it from other processes, even from "nft flush ruleset", and deletes it when the process exits. Older kernels do neither, so there the name includes the process ID, which lets the next process delete the table.
type processTable struct {
	conn  *nftables.Conn // the owner
	table *nftables.Table
	owned bool
}

// openProcessTable creates an empty table whose name begins with prefix. flag is ownerFlag, except in tests.
func openProcessTable(prefix string, flag uint32) (*processTable, error) {
	var socket *netlink.Conn
	conn, err := nftables.New(nftables.AsLasting(), nftables.WithSockOptions(enlargeBuffers, func(c *netlink.Conn) error {
		socket = c
		return nil
	}))
	if err != nil {
		return nil, err
	}
	t := &processTable{conn: conn, table: tableOf(fmt.Sprintf("%s_%08x", prefix, rand.Uint32())), owned: true}
	err = createTable(socket, t.table.Name, flag)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EOPNOTSUPP) {
		t.table, t.owned = tableOf(fmt.Sprintf("%s_pid%d", prefix, os.Getpid())), false
		conn.AddTable(t.table) // so that the delete cannot fail
		conn.DelTable(t.table)
		conn.AddTable(t.table)
		err = conn.Flush()
	}
	if err != nil {
		_ = conn.CloseLasting()
		return nil, fmt.Errorf("create the nftables table %s: %w", t.table.Name, err)
	}
	return t, nil
}

// createTable creates a table with flags, which package nftables does not send.
func createTable(socket *netlink.Conn, name string, flags uint32) error {
	boundary := func(kind netlink.HeaderType) netlink.Message {
		return netlink.Message{Header: netlink.Header{Type: kind, Flags: netlink.Request}, Data: []byte{0, 0, 0, unix.NFNL_SUBSYS_NFTABLES}}
	}
	data := appendAttribute([]byte{unix.NFPROTO_INET, 0, 0, 0}, unix.NFTA_TABLE_NAME, []byte(name+"\x00"))
	create := netlink.Message{
		Header: netlink.Header{
			Type: unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_NEWTABLE, Flags: netlink.Request | netlink.Acknowledge | netlink.Create,
		},
		Data: appendAttribute(data, unix.NFTA_TABLE_FLAGS, binaryutil.BigEndian.PutUint32(flags)),
	}
	messages := []netlink.Message{boundary(unix.NFNL_MSG_BATCH_BEGIN), create, boundary(unix.NFNL_MSG_BATCH_END)}
	if _, err := socket.SendMessages(messages); err != nil {
		return err
	}
	_, err := socket.Receive()
	return err
}

// change runs a transaction. After an error the table must be closed.
func (t *processTable) change(fill func(*batch) error) error {
	setIDMu.Lock()
	err := fill(&batch{conn: t.conn, table: t.table})
	setIDMu.Unlock()
	if err != nil {
		return err
	}
	return t.conn.Flush()
}

func (t *processTable) present() bool { return t != nil && (t.owned || Exists(t.table.Name)) }

// close deletes the table. It does nothing on nil.
func (t *processTable) close() {
	if t == nil {
		return
	}
	_ = t.conn.CloseLasting() // deletes an owned table
	if !t.owned {
		_ = removeTable(t.table.Name) // otherwise processTables deletes it
	}
}

// processTables returns the names of running processes' tables with a prefix. It deletes the tables of dead processes.
func processTables(prefix string) (names []string, err error) {
	conn, err := dialNftables()
	if err != nil {
		return nil, err
	}
	tables, err := conn.ListTablesOfFamily(nftables.TableFamilyINet)
	for _, t := range tables {
		if text, unowned := strings.CutPrefix(t.Name, prefix+"_pid"); unowned {
			pid, err := strconv.Atoi(text)
			if err == nil && pid > 0 && errors.Is(unix.Kill(pid, 0), unix.ESRCH) && removeTable(t.Name) == nil {
				continue
			}
		}
		if strings.HasPrefix(t.Name, prefix+"_") {
			names = append(names, t.Name)
		}
	}
	return names, err
}

func (b *batch) rule(chain *nftables.Chain, parts ...[]expr.Any) {
	b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: chain, Exprs: slices.Concat(parts...)})
}

func verdict(kind expr.VerdictKind) []expr.Any { return []expr.Any{&expr.Verdict{Kind: kind}} }

func goTo(chain *nftables.Chain) []expr.Any {
	return []expr.Any{&expr.Verdict{Kind: expr.VerdictGoto, Chain: chain.Name}}
}

// equals matches if load, which writes reg0, yields want.
func equals(load expr.Any, want ...byte) []expr.Any {
	return []expr.Any{load, &expr.Cmp{Op: expr.CmpOpEq, Register: reg0, Data: want}}
}

// masked compares the masked 32-bit value that load writes to reg0.
func masked(load expr.Any, mask uint32, op expr.CmpOp, want uint32) []expr.Any {
	return []expr.Any{
		load,
		&expr.Bitwise{SourceRegister: reg0, DestRegister: reg0, Len: 4, Mask: native32(mask), Xor: make([]byte, 4)},
		&expr.Cmp{Op: op, Register: reg0, Data: native32(want)},
	}
}

func isProtocol(protocol byte) []expr.Any {
	return equals(loadProtocol(reg0), protocol)
}

// isForwarded matches the packets of flows that have a mark of this package.
func isForwarded() []expr.Any {
	return masked(loadCT(expr.CtKeyMARK), ownerMask, expr.CmpOpEq, markOwner)
}

// hasStatus matches the packets of flows that have any of the given status bits.
func hasStatus(bits uint32) []expr.Any {
	return masked(loadCT(expr.CtKeySTATUS), bits, expr.CmpOpNeq, 0)
}

// lookUp replaces the key at reg0 by its value in a map. The rule does not match if the key is missing.
func lookUp(set *nftables.Set) []expr.Any {
	return []expr.Any{&expr.Lookup{SourceRegister: reg0, DestRegister: reg0, IsDestRegSet: true, SetName: set.Name, SetID: set.ID}}
}

// setMark copies reg0 to the connection mark.
func setMark() []expr.Any {
	return []expr.Any{&expr.Ct{Key: expr.CtKeyMARK, Register: reg0, SourceRegister: true}}
}

// inSet matches if the key at reg0 is in a set.
func inSet(set *nftables.Set) expr.Any {
	return &expr.Lookup{SourceRegister: reg0, SetName: set.Name, SetID: set.ID}
}

// addTo adds the key at reg0 to a dynamic set.
func addTo(set *nftables.Set) expr.Any {
	return &expr.Dynset{SrcRegKey: reg0, SetName: set.Name, SetID: set.ID, Operation: unix.NFT_DYNSET_OP_ADD}
}

func native32(n uint32) []byte { return binaryutil.NativeEndian.PutUint32(n) }
func concatType(types ...nftables.SetDatatype) nftables.SetDatatype {
	return nftables.MustConcatSetType(types...)
}

var protocolType, portType = nftables.TypeInetProto, nftables.TypeInetService

func loadCT(key expr.CtKey) expr.Any { return &expr.Ct{Key: key, Register: reg0} }
func loadProtocol(register uint32) expr.Any {
	return &expr.Meta{Key: expr.MetaKeyL4PROTO, Register: register}
}
func (f family) loadSource() expr.Any { return loadL3(reg0, f.source, f.addrBytes) }
func (f family) loadDest() expr.Any   { return loadL3(reg0, f.dest, f.addrBytes) }

// loadL3 loads bytes at an offset from the start of the network header.
func loadL3(register, offset, size uint32) expr.Any {
	return &expr.Payload{DestRegister: register, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: size}
}

// loadL4 loads bytes at an offset from the start of the transport header.
func loadL4(register, offset, size uint32) expr.Any {
	return &expr.Payload{DestRegister: register, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: size}
}
