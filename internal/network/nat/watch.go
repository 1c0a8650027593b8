package nat

import "github.com/google/nftables"

// watch calls changed when tables of nftables come or go, until it is told to end. Others remove all tables at times, as a restart of the service
// nftables does, and connections only survive that if the rules come back at once.
func watch(changed func()) (end func()) {
	conn, err := connect()
	if err != nil {
		return func() {}
	}
	m := nftables.NewMonitor(nftables.WithMonitorAction(nftables.MonitorActionAny), nftables.WithMonitorObject(nftables.MonitorObjectTables))
	events, err := conn.AddMonitor(m)
	if err != nil {
		return func() {}
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for range events {
			changed()
		}
	}()
	return func() {
		_ = m.Close() // the channel is closed in any case
		<-ended
	}
}
