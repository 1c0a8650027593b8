package nft

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"
)

// ProcessTable returns an inet table that ends with this process, and whose name begins with prefix. The kernel protects
// it like a backup. On Linux before 5.12, it is restored like any other table, and its name ends with the process ID,
// which lets ProcessTables delete it after a crash. For onLoss, see Options.OnLoss.
func (h *Host) ProcessTable(prefix string, onLoss func()) (*Table, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.open(); err != nil {
		return nil, fmt.Errorf("create the nftables table %s: %w", prefix, err)
	}
	name := fmt.Sprintf("%s_pid%d", prefix, os.Getpid())
	if h.canOwn {
		name = ownedName(prefix)
	}
	t := h.Table(Options{Name: name, Families: []nftables.TableFamily{nftables.TableFamilyINet}, OnLoss: onLoss})
	t.parts[0].owned = h.canOwn
	return t, nil
}

// Owned reports whether the kernel protects the table itself, and deletes it when this process ends.
func (t *Table) Owned() bool {
	return !slices.ContainsFunc(t.parts, func(p *part) bool { return !p.owned })
}

// ProcessTables returns the names of running processes' tables with a prefix. It deletes the tables of dead processes.
func ProcessTables(prefix string) (names []string, err error) {
	var conn nftables.Conn
	tables, err := conn.ListTablesOfFamily(nftables.TableFamilyINet)
	for _, t := range tables {
		if text, unowned := strings.CutPrefix(t.Name, prefix+"_pid"); unowned {
			if pid, err := strconv.Atoi(text); err == nil && pid > 0 && errors.Is(unix.Kill(pid, 0), unix.ESRCH) {
				conn.DelTable(conn.AddTable(t)) // another process may have deleted it
				if conn.Flush() == nil {
					continue
				}
			}
		}
		if strings.HasPrefix(t.Name, prefix+"_") {
			names = append(names, t.Name)
		}
	}
	return names, err
}
