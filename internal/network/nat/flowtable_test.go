package nat

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// recordingCounters is an account that writes down what it is told.
type recordingCounters struct{ lines []string }

func (n *recordingCounters) add(format string, args ...any) {
	n.lines = append(n.lines, fmt.Sprintf(format, args...))
}
func (n *recordingCounters) MoveTo(Counters)            { n.add("move") }
func (n *recordingCounters) Begin(adopted bool)         { n.add("begin %t", adopted) }
func (n *recordingCounters) AddTraffic(in, out Traffic) { n.add("pass %d %d", in.Bytes, out.Bytes) }
func (n *recordingCounters) End(why EndReason)          { n.add("end %d", why) }
func (n *recordingCounters) Unanswered(outdated bool)   { n.add("unanswered %t", outdated) }
func (n *recordingCounters) RefusedDatagrams(int)       { n.add("refused") }
func (n *recordingCounters) HandOver()                  { n.add("hand over") }
func (n *recordingCounters) Record(r *Record) {
	n.add("record %v %v %v %d %d", r.Client, r.Local, r.End.Sub(r.Start), r.In.Bytes, r.Out.Bytes)
}

// TestFlowTable checks what accounts hear of flows that begin and end in all ways.
func TestFlowTable(t *testing.T) {
	t.Parallel()
	at := time.Unix(1000, 0)
	base := flow{id: 1, mark: markOwner | 7, protocol: unix.IPPROTO_TCP, client: addr("192.0.2.1:4000"), local: addr("192.0.2.9:80")}
	with := func(state byte, status uint32, in, out int64) *flow {
		f := base
		f.state, f.status, f.in, f.out = state, status, Traffic{in / 100, in}, Traffic{out / 100, out}
		return &f
	}
	datagrams := func(in, out int64) *flow {
		f := with(0, 0, in, out)
		f.protocol = unix.IPPROTO_UDP
		return f
	}
	other := func(state byte, status uint32) *flow {
		f := with(state, status, 0, 0)
		f.id = 2
		return f
	}
	dump := func(l *flowTable, after time.Duration, flows ...*flow) {
		l.beginDump()
		for _, f := range flows {
			l.dumped(f, at.Add(after))
		}
		l.endDump(at.Add(after))
	}
	const record = "record 192.0.2.1:4000 192.0.2.9:80"
	for _, tt := range []struct {
		name string
		do   func(l *flowTable)
		want []string
	}{
		{"a connection", func(l *flowTable) {
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
			l.handle(eventUpdate, with(timeWait, statusAssured, 0, 0), at.Add(time.Second))
			l.handle(eventDestroy, with(timeWait, statusAssured, 300, 500), at.Add(time.Minute))
		}, []string{"begin false", "end 0", "pass 300 500", record + " 1s 300 500"}},
		{"a refused one", func(l *flowTable) {
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
			l.handle(eventDestroy, with(closed, 0, 100, 100), at)
		}, []string{"begin false", "end 1", "pass 100 100", record + " 0s 100 100"}},
		{"a refused one on Linux 5.10", func(l *flowTable) {
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
			l.handle(eventDestroy, with(0, 0, 100, 100), at)
		}, []string{"begin false", "end 1", "pass 100 100", record + " 0s 100 100"}},
		{"a packet of a connection that the server does not know", func(l *flowTable) {
			l.handle(eventNew, with(established, 0, 0, 0), at)
			l.handle(eventDestroy, with(closed, 0, 100, 100), at)
		}, []string{"begin false", "end 4", "pass 100 100", record + " 0s 100 100"}},
		{"a handshake that the client resets", func(l *flowTable) {
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
			l.handle(eventDestroy, with(closed, 0, 200, 0), at)
		}, []string{"begin false", "end 3", "pass 200 0", record + " 0s 200 0"}},
		{"one that is reset", func(l *flowTable) {
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
			l.handle(eventUpdate, with(closed, statusSeenReply|statusAssured, 0, 0), at)
		}, []string{"begin false", "end 4"}},
		{"without an answer", func(l *flowTable) {
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
			dump(l, time.Second, with(synSent, 0, 100, 0))
			dump(l, 5*time.Second, with(synSent, 0, 200, 0))
			dump(l, 9*time.Second, with(synSent, 0, 300, 0))
			l.handle(eventDestroy, with(synSent, 0, 300, 0), at.Add(time.Minute))
		}, []string{"begin false", "pass 100 0", "pass 100 0", "unanswered false", "pass 100 0", "end 2", record + " 1m0s 300 0"}},
		{"without an answer, before one that has finished", func(l *flowTable) {
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
			l.handle(eventNew, other(synSent, 0), at.Add(time.Second))
			l.handle(eventUpdate, other(timeWait, statusAssured), at.Add(time.Second))
			dump(l, 5*time.Second, with(synSent, 0, 0, 0))
		}, []string{"begin false", "begin false", "end 0", "unanswered true"}},
		{"without an answer, before one that is open", func(l *flowTable) {
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
			l.handle(eventNew, other(synSent, 0), at.Add(time.Second))
			dump(l, 5*time.Second, with(synSent, 0, 0, 0), other(established, statusAssured))
		}, []string{"begin false", "begin false", "unanswered true"}},
		{"without an answer, while an older one finishes", func(l *flowTable) {
			l.handle(eventNew, other(synSent, 0), at)
			l.handle(eventNew, with(synSent, 0, 0, 0), at.Add(time.Second))
			l.handle(eventUpdate, other(timeWait, statusAssured), at.Add(2*time.Second))
			dump(l, 6*time.Second, with(synSent, 0, 0, 0))
		}, []string{"begin false", "begin false", "end 0", "unanswered false"}},
		{"datagrams", func(l *flowTable) {
			l.handle(eventNew, datagrams(100, 0), at)
			l.handle(eventDestroy, datagrams(300, 500), at.Add(time.Minute))
		}, []string{"begin false", "end 5", "pass 216 360", record + " 1m0s 216 360"}},
		{"to a server that went down", func(l *flowTable) {
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
			l.expectDeletion(7, at.Add(time.Hour))
			l.handle(eventDestroy, with(3, statusSeenReply|statusAssured, 100, 100), at.Add(time.Hour))
		}, []string{"begin false", "end 6", "pass 100 100", record + " 1h0m0s 100 100"}},
		{"before this process", func(l *flowTable) {
			l.dumped(with(3, statusSeenReply|statusAssured, 1000, 2000), at)
			l.dumped(with(3, statusSeenReply|statusAssured, 1000, 2500), at)
		}, []string{"begin true", "pass 1000 2000", "pass 0 500"}},
		{"whose event comes after a comparison", func(l *flowTable) {
			l.beginDump()
			l.dumped(with(3, statusSeenReply|statusAssured, 0, 0), at)
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
		}, []string{"begin false"}},
		{"from the port of one whose record is lost", func(l *flowTable) {
			for range 2 {
				l.handle(eventNew, with(synSent, 0, 0, 0), at)
				l.handle(eventUpdate, with(timeWait, statusAssured, 0, 0), at)
			}
			l.dumped(with(3, statusSeenReply|statusAssured, 0, 0), at) // listed before its end
			l.dumped(with(3, statusSeenReply|statusAssured, 0, 0), at.Add(time.Second))
		}, []string{"begin false", "end 0", "begin false", "end 0", "begin true"}},
		{"whose end is lost", func(l *flowTable) {
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
			for range 3 {
				l.beginDump()
				l.endDump(at)
			}
		}, []string{"begin false", "end 0", record + " 0s 0 0"}},
		{"without events, because it began while nobody read them", func(l *flowTable) {
			l.dumped(with(3, statusSeenReply|statusAssured, 100, 200), at)
			l.beginDump()
			l.dumped(with(timeWait, statusSeenReply|statusAssured, 300, 500), at.Add(time.Second))
			for range 3 {
				l.beginDump()
				l.endDump(at.Add(time.Minute))
			}
		}, []string{"begin true", "pass 100 200", "pass 200 300", "end 0", record + " 1s 300 500"}},
		{"without events, at a stop", func(l *flowTable) {
			l.dumped(with(3, statusSeenReply|statusAssured, 100, 200), at)
			l.finish(at.Add(time.Second))
		}, []string{"begin true", "pass 100 200", "end 6", record + " 1s 100 200"}},
		{"that ended before this process", func(l *flowTable) {
			l.dumped(with(timeWait, statusSeenReply|statusAssured, 300, 500), at)
			l.handle(eventDestroy, with(timeWait, statusSeenReply|statusAssured, 300, 500), at.Add(time.Minute))
		}, []string{"begin true", "pass 300 500", "end 0", record + " 0s 300 500"}},
		{"another process takes over", func(l *flowTable) {
			l.handle(eventNew, with(synSent, 0, 0, 0), at)
			l.handOver()
			l.handle(eventDestroy, with(timeWait, statusAssured, 0, 0), at)
		}, []string{"begin false", "hand over"}},
		{"of somebody else", func(l *flowTable) {
			f := with(synSent, 0, 0, 0)
			f.mark = 7
			l.handle(eventNew, f, at)
			f.mark = markOwner | 8
			l.handle(eventNew, f, at)
		}, nil},
	} {
		l, account := newFlowTable(), &recordingCounters{}
		db := server{"db", netip.AddrPort{}}
		l.counters = map[server]Counters{db: account}
		l.setServers(map[uint32]server{7: db})
		l.beginDump()
		tt.do(l)
		if !slices.Equal(account.lines, tt.want) {
			t.Errorf("%s: %q, want %q", tt.name, account.lines, tt.want)
		}
	}
}
