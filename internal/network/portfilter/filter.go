// Package portfilter prepares a host for addresses that belong to others, such as Kubernetes Services. Only declared
// ports are reachable at such an address, although the host's own servers and node ports listen on all addresses.
//
// An unassigned address exposes nothing of the host, so it needs no such filter.
package portfilter

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"syscall"
	"time"

	"github.com/google/nftables"

	"github.com/weirlb/weir/internal/network/nft"
)

// linger is how long an address stays filtered after its removal, because an interface may still have it.
const linger = 5 * time.Second

// Address is an address with its reachable ports.
type Address struct {
	IP         netip.Addr
	Local      []Listener // served by sockets on this host
	Translated []Port     // served by another program's destination NAT
	Closed     []Port     // translated by another program, although no client may reach them
	Refused    []Port     // without servers; their clients are refused unless another program translates them
	Routed     bool       // routers send the packets here, so the address needs a local route unless it is unassigned
	Unassigned bool       // the host does not get the address
}

// Port is a port of an IP protocol.
type Port struct {
	Protocol uint8
	Number   uint16
}

// Listener is a port that a socket on this host serves.
type Listener struct {
	Port
	Private uint16 // the socket's port if it differs, or 0; see redirect.go
}

// Bound returns the socket's port.
func (l Listener) Bound() Port { return Port{l.Protocol, cmp.Or(l.Private, l.Number)} }

// Filter maintains an nftables table and local routes. It is not safe for concurrent use.
type Filter struct {
	host    nft.Host
	table   *nft.Table
	current bool      // loaded is what this process has last sent to the kernel
	loaded  []Address // sorted by address
	removed map[netip.Addr]time.Time
	flows   udpRedirects
}

// New returns a Filter that replaces the table and the routes of an earlier Filter with the same name.
func New(name string, log *slog.Logger) *Filter {
	f := &Filter{host: nft.Host{Log: log}}
	f.table = f.host.Table(nft.Options{
		Name: name, Backup: name + "_backup", Families: []nftables.TableFamily{nftables.TableFamilyINet},
	})
	return f
}

// Invalidate makes the next call of Set load everything again.
func (f *Filter) Invalidate() { f.current = false }

// Set filters the addresses, and returns for each of them nil or why this host must not attract its traffic. It is
// cheap if nothing has changed. Call it regularly, because other programs may delete routes or add addresses. After an
// error, the previous ports stay in effect.
func (f *Filter) Set(all []Address, now time.Time) (map[netip.Addr]error, error) {
	all = slices.Clone(all)
	faults, err := inspectHost(all)
	if f.table.Lost() {
		f.current, f.loaded = false, nil
	}
	if err == nil {
		usable := slices.DeleteFunc(slices.Clone(all), func(a Address) bool { return faults[a.IP] != nil })
		err = f.load(append(usable, f.lingering(faults, now)...))
	}
	if err == nil {
		err = f.flows.update(f.loaded)
	}
	if errors.Is(err, syscall.EPERM) {
		err = errors.New("weir needs CAP_NET_ADMIN")
	}
	for _, a := range all {
		i, found := slices.BinarySearchFunc(f.loaded, a, byIP)
		if ready := found && (a.Unassigned || !f.loaded[i].Unassigned); !ready && faults[a.IP] == nil {
			faults[a.IP] = fmt.Errorf("cannot filter the ports of the address: %w", err)
		}
	}
	return faults, err
}

func byIP(a, b Address) int { return a.IP.Compare(b.IP) }

// lingering returns the recently removed addresses, without ports. The keys of wanted are the current addresses.
func (f *Filter) lingering(wanted map[netip.Addr]error, now time.Time) (all []Address) {
	before := f.removed
	f.removed = make(map[netip.Addr]time.Time)
	for _, a := range f.loaded {
		since, known := before[a.IP]
		if !known {
			since = now
		}
		if _, stays := wanted[a.IP]; !stays && !a.Unassigned && now.Sub(since) < linger {
			f.removed[a.IP] = since
			all = append(all, Address{IP: a.IP})
		}
	}
	return all
}

func (f *Filter) load(all []Address) error {
	slices.SortFunc(all, byIP)
	if !f.current || !reflect.DeepEqual(all, f.loaded) {
		f.current = false
		if err := f.table.Load(func(c *nft.Contents) { builder{c}.fill(all) }); err != nil {
			return err
		}
	}
	if err := replaceRoutes(f.table.Name(), all); err != nil {
		f.current = false
		f.loaded = slices.DeleteFunc(all, func(a Address) bool { return a.Routed })
		return err
	}
	f.current, f.loaded = true, all
	return nil
}

// Remove deletes the routes and the table.
func (f *Filter) Remove() error {
	if err := replaceRoutes(f.table.Name(), nil); err != nil {
		return err
	}
	return f.table.Remove()
}

// Close leaves the routes and the table to another process, until the next call of Set.
func (f *Filter) Close() {
	f.host.Close()
	f.current = false
}
