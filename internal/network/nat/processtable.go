package nat

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/nft"
)

// processTable is an nftables table owned by one process. The kernel protects it from other processes, even from "nft
// flush ruleset", and deletes it when the process exits. Older kernels do neither, so there the name includes the
// process ID, which lets the next process delete the table.
type processTable struct {
	conn   *nftables.Conn
	socket *netlink.Conn // the owner
	table  *nftables.Table
	owned  bool
}

// openProcessTable creates an empty table whose name begins with prefix. flag is ownerFlag, except in tests.
func openProcessTable(prefix string, flag uint32) (*processTable, error) {
	conn, socket, err := dialForRules()
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("%s_%08x", prefix, rand.Uint32())
	t := &processTable{conn: conn, socket: socket, table: tableOf(name), owned: true}
	err = nft.CreateTable(socket, t.table, flag)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EOPNOTSUPP) {
		t.table, t.owned = tableOf(fmt.Sprintf("%s_pid%d", prefix, os.Getpid())), false
		conn.AddTable(t.table) // so that the delete cannot fail
		conn.DelTable(t.table)
		conn.AddTable(t.table)
		err = conn.Flush()
	}
	if err != nil {
		_ = socket.Close()
		return nil, fmt.Errorf("create the nftables table %s: %w", t.table.Name, err)
	}
	return t, nil
}

// add adds chains, rules and sets in one transaction. After an error the table must be closed.
func (t *processTable) add(fill func(*batch)) error {
	b := newBatch(t.table, nil)
	fill(b)
	return t.update(b, &batch{})
}

// update changes the contents of before into b in one transaction. After an error the table must be closed.
func (t *processTable) update(b, before *batch) error {
	if err := b.write(t.conn, before); err != nil {
		return err
	}
	return t.conn.Flush()
}

func (t *processTable) present() bool { return t != nil && (t.owned || TableExists(t.table.Name)) }

// close deletes the table. It does nothing on nil.
func (t *processTable) close() {
	if t == nil {
		return
	}
	_ = t.socket.Close() // deletes an owned table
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
