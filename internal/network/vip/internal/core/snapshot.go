package core

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"time"
)

// snapshotFormat must change with the meaning of any exported field in a snapshot. A field may be added if its zero
// value is right after an upgrade.
const snapshotFormat = 1

// snapshot is the whole state of an Elector. Unexported fields, at any depth, are derived again.
type snapshot struct {
	Self      string
	Taken     time.Time
	Node      NodeData
	Addresses map[netip.Addr]savedAddress
}

type savedAddress struct {
	AddressData
	// The parts of the configuration on which the data depends.
	Secondary             []netip.Addr
	Unassigned, HasDriver bool
}

// Snapshot returns the whole state, for the next process.
func (e *Elector) Snapshot(now time.Time) ([]byte, error) {
	s := snapshot{Self: e.self, Taken: now, Node: e.NodeData, Addresses: make(map[netip.Addr]savedAddress)}
	for _, a := range e.addrs {
		a.reservation.settle(now) // its query ends with this process, but its packets have been sent
		s.Addresses[a.IP] = savedAddress{a.AddressData, a.Secondary, a.Unassigned, a.Driver != nil}
	}
	var b bytes.Buffer
	b.WriteByte(snapshotFormat)
	err := gob.NewEncoder(&b).Encode(s)
	return b.Bytes(), err
}

// Restore continues from a snapshot, as after a pause. Call it first. Adopt then restores each address.
func (e *Elector) Restore(b []byte, now time.Time) error {
	if len(b) == 0 || b[0] != snapshotFormat {
		return fmt.Errorf("its format is not %d", snapshotFormat)
	}
	var s snapshot
	if err := gob.NewDecoder(bytes.NewReader(b[1:])).Decode(&s); err != nil {
		return err
	}
	if s.Self != e.self {
		return fmt.Errorf("it is from the node %q", s.Self)
	}
	useMonotonicClock(reflect.ValueOf(&s).Elem(), now)
	s.Node.Survey.Witnesses.Cluster = e.Survey.Witnesses.Cluster
	e.NodeData, e.restored, e.awaitsSet = s.Node, s, true
	for name, p := range e.Peers {
		if r := e.Replicas[name]; p.Table != nil && r != nil && r.Epoch == p.Table.Epoch {
			p.Table = r // gob has copied it
		}
	}
	e.takeCensus()
	return nil
}

// restoreAddress continues from the snapshot of an address, and reports whether that is still true.
func (e *Elector) restoreAddress(a *address, found KernelState, now time.Time) bool {
	saved, known := e.restored.Addresses[a.IP]
	delete(e.restored.Addresses, a.IP)
	gap := now.Sub(e.restored.Taken)
	same := slices.Equal(saved.Secondary, a.Secondary) && saved.Unassigned == a.Unassigned &&
		saved.HasDriver == (a.Driver != nil)
	restored := address{AddressData: saved.AddressData}
	answers := found == KernelOwned || found == KernelForwarding
	agrees := a.Unassigned || (restored.holds() == answers && restored.Drain.serving() == (found == KernelDraining))
	if !known || !same || !agrees || gap > e.Timers.ShortGrace {
		return false
	}
	if e.status.Services != nil {
		saved.Shortfall = a.Shortfall
	}
	a.AddressData = saved.AddressData
	a.Lease = lease{Renewed: now}
	a.Vacancy = vacancy{Until: a.Vacancy.Until} // its query has ended with the process
	a.Probed = time.Time{}                      // a probe opens the socket that hears other hosts
	for _, p := range e.sorted {
		a.learn(p)
	}
	if gap > e.Timers.Timeout {
		e.recordAbsence(a, CausePaused, now)
	}
	if a.Former.Adopted.IsZero() {
		e.reloadRules(a) // their backup has ended with the process
	}
	e.renewNow(a)
	return true
}

// useMonotonicClock converts all times in a value, so that a step of the wall clock moves no deadline.
func useMonotonicClock(v reflect.Value, now time.Time) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			useMonotonicClock(v.Elem(), now)
		}
	case reflect.Slice:
		for i := range v.Len() {
			useMonotonicClock(v.Index(i), now)
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			converted := reflect.New(value.Type()).Elem()
			converted.Set(value)
			useMonotonicClock(converted, now)
			v.SetMapIndex(key, converted)
		}
	case reflect.Struct:
		if t, isTime := reflect.TypeAssert[*time.Time](v.Addr()); isTime && !t.IsZero() {
			*t = now.Add(t.Sub(now))
		}
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				useMonotonicClock(v.Field(i), now)
			}
		}
	}
}
