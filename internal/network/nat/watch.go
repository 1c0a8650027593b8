package nat

import "github.com/google/nftables"

// watchTables calls changed when tables of nftables come or go, until it is told to end. Others remove all tables at times, as a restart of the service
// nftables does, and connections only survive that if the rules come back at once.
func watchTables(changed func()) (stop func()) {
	conn, err := dialNftables()
	if err != nil {
		return func() {}
	}
	m := nftables.NewMonitor(nftables.WithMonitorAction(nftables.MonitorActionAny), nftables.WithMonitorObject(nftables.MonitorObjectTables))
	events, err := conn.AddMonitor(m)
	if err != nil {
		return func() {}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range events {
			changed()
		}
	}()
	return func() {
		_ = m.Close() // the channel is closed in any case
		<-done
	}
}
