package nat

import "github.com/google/nftables"

// watchTables calls changed whenever an nftables table is created or deleted, until stop is called. Restarting the nftables service, for example, deletes all tables, and connections survive only if the rules are restored promptly.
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
