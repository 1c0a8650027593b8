package nat

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// notes is an account that writes down what it is told.
type notes struct{ lines []string }

func (n *notes) add(format string, args ...any) {
	n.lines = append(n.lines, fmt.Sprintf(format, args...))
}
func (n *notes) Begin(adopted bool)   { n.add("begin %t", adopted) }
func (n *notes) Pass(in, out Traffic) { n.add("pass %d %d", in.Bytes, out.Bytes) }
func (n *notes) End(why End)          { n.add("end %d", why) }
func (n *notes) Unanswered()          { n.add("unanswered") }
func (n *notes) RefusedDatagrams(int) { n.add("refused") }
func (n *notes) HandOver()            { n.add("hand over") }
func (n *notes) Record(r *Record) {
	n.add("record %v %v %v %d %d", r.Client, r.Local, r.End.Sub(r.Start), r.In.Bytes, r.Out.Bytes)
}

// TestLedger checks what accounts hear of flows that begin and end in all ways.
func TestLedger(t *testing.T) {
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
	const record = "record 192.0.2.1:4000 192.0.2.9:80"
	for _, tt := range []struct {
		name string
		do   func(l *ledger)
		want []string
	}{
		{"a connection", func(l *ledger) {
			l.handle(begun, with(synSent, 0, 0, 0), at)
			l.handle(changed, with(timeWait, assured, 0, 0), at.Add(time.Second))
			l.handle(forgotten, with(timeWait, assured, 300, 500), at.Add(time.Minute))
		}, []string{"begin false", "end 0", "pass 300 500", record + " 1s 300 500"}},
		{"a refused one", func(l *ledger) {
			l.handle(begun, with(synSent, 0, 0, 0), at)
			l.handle(forgotten, with(closed, 0, 100, 100), at)
		}, []string{"begin false", "end 1", "pass 100 100", record + " 0s 100 100"}},
		{"one that is reset", func(l *ledger) {
			l.handle(begun, with(synSent, 0, 0, 0), at)
			l.handle(changed, with(closed, answered|assured, 0, 0), at)
		}, []string{"begin false", "end 4"}},
		{"without an answer", func(l *ledger) {
			l.handle(begun, with(synSent, 0, 0, 0), at)
			l.seen(with(synSent, 0, 100, 0), at.Add(time.Second))
			l.seen(with(synSent, 0, 200, 0), at.Add(5*time.Second))
			l.seen(with(synSent, 0, 200, 0), at.Add(9*time.Second))
			l.handle(forgotten, with(synSent, 0, 200, 0), at.Add(time.Minute))
		}, []string{"begin false", "pass 100 0", "pass 100 0", "unanswered", "end 2", record + " 1m0s 200 0"}},
		{"datagrams", func(l *ledger) {
			l.handle(begun, datagrams(100, 0), at)
			l.handle(forgotten, datagrams(300, 500), at.Add(time.Minute))
		}, []string{"begin false", "end 5", "pass 216 360", record + " 1m0s 216 360"}},
		{"to a server that went down", func(l *ledger) {
			l.handle(begun, with(synSent, 0, 0, 0), at)
			l.expect(7, at.Add(time.Hour))
			l.handle(forgotten, with(3, answered|assured, 100, 100), at.Add(time.Hour))
		}, []string{"begin false", "end 6", "pass 100 100", record + " 1h0m0s 100 100"}},
		{"before this process", func(l *ledger) {
			l.seen(with(3, answered|assured, 1000, 2000), at)
			l.seen(with(3, answered|assured, 1000, 2500), at)
		}, []string{"begin true", "pass 1000 2000", "pass 0 500"}},
		{"whose event comes after a comparison", func(l *ledger) {
			l.compare()
			l.seen(with(3, answered|assured, 0, 0), at)
			l.handle(begun, with(synSent, 0, 0, 0), at)
		}, []string{"begin false"}},
		{"from the port of one whose record is lost", func(l *ledger) {
			for range 2 {
				l.handle(begun, with(synSent, 0, 0, 0), at)
				l.handle(changed, with(timeWait, assured, 0, 0), at)
			}
			l.seen(with(3, answered|assured, 0, 0), at) // listed before its end
			l.seen(with(3, answered|assured, 0, 0), at.Add(time.Second))
		}, []string{"begin false", "end 0", "begin false", "end 0", "begin true"}},
		{"whose end is lost", func(l *ledger) {
			l.handle(begun, with(synSent, 0, 0, 0), at)
			for range 3 {
				l.compare()
				l.done(at)
			}
		}, []string{"begin false", "end 0", record + " 0s 0 0"}},
		{"without events, because it began while nobody read them", func(l *ledger) {
			l.seen(with(3, answered|assured, 100, 200), at)
			l.compare()
			l.seen(with(timeWait, answered|assured, 300, 500), at.Add(time.Second))
			for range 3 {
				l.compare()
				l.done(at.Add(time.Minute))
			}
		}, []string{"begin true", "pass 100 200", "pass 200 300", "end 0", record + " 1s 300 500"}},
		{"without events, at a stop", func(l *ledger) {
			l.seen(with(3, answered|assured, 100, 200), at)
			l.finish(at.Add(time.Second))
		}, []string{"begin true", "pass 100 200", "end 6", record + " 1s 100 200"}},
		{"that ended before this process", func(l *ledger) {
			l.seen(with(timeWait, answered|assured, 300, 500), at)
			l.handle(forgotten, with(timeWait, answered|assured, 300, 500), at.Add(time.Minute))
		}, []string{"begin true", "pass 300 500", "end 0", record + " 0s 300 500"}},
		{"another process takes over", func(l *ledger) {
			l.handle(begun, with(synSent, 0, 0, 0), at)
			l.handOver()
			l.handle(forgotten, with(timeWait, assured, 0, 0), at)
		}, []string{"begin false", "hand over"}},
		{"of somebody else", func(l *ledger) {
			f := with(synSent, 0, 0, 0)
			f.mark = 7
			l.handle(begun, f, at)
			f.mark = markOwner | 8
			l.handle(begun, f, at)
		}, nil},
	} {
		l, account := newLedger(), &notes{}
		db := server{"db", netip.AddrPort{}}
		l.accounts = map[server]Account{db: account}
		l.know(map[uint32]server{7: db})
		l.compare()
		if tt.do(l); !slices.Equal(account.lines, tt.want) {
			t.Errorf("%s: %q, want %q", tt.name, account.lines, tt.want)
		}
	}
}
