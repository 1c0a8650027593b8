package l4

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

func TestUsage(t *testing.T) {
	var u usage
	var moved int64
	for _, step := range []struct {
		name                    string
		age                     time.Duration
		activity                eventloop.Activity
		backlog, idle, transfer bool
	}{
		{name: "between two queries", activity: eventloop.Activity{Response: 90, Silence: time.Millisecond}},
		{name: "in a pool", activity: eventloop.Activity{Response: 90, Silence: idleAfter}, idle: true},
		{name: "long query", activity: eventloop.Activity{Silence: time.Hour}},
		{name: "paused after catalog queries", activity: eventloop.Activity{Response: 90, Largest: largeResponse, Silence: time.Minute}},
		{name: "small queries since", age: largePause, activity: eventloop.Activity{Response: 90, Silence: time.Second}, idle: true},
		{name: "copying", age: time.Hour, activity: eventloop.Activity{Response: bulkResponse, Largest: bulkResponse}, transfer: true},
		{name: "blocked", age: 2 * time.Hour, activity: eventloop.Activity{Response: bulkResponse}, backlog: true, transfer: true},
		{name: "paused with the rest in its buffer", age: 3 * time.Hour, activity: eventloop.Activity{Response: bulkResponse, Silence: time.Hour}},
	} {
		moved++
		if transfer := u.update(IdleRule{}, step.activity, moved, !step.backlog, step.age); u.idle != step.idle || transfer != step.transfer {
			t.Errorf("%s: got idle %t and transfer %t, want %t and %t", step.name, u.idle, transfer, step.idle, step.transfer)
		}
	}
}

func TestDatabaseSessionsStayInDoubt(t *testing.T) {
	postgres, mysql := IdleRule{Postgres: true}, IdleRule{MySQL: true}
	for name, tt := range map[string]struct {
		rule   IdleRule
		ending eventloop.Ending
		rate   int64 // bytes between two reviews
		idle   bool
	}{
		"silent pool":                {postgres, eventloop.Complete, 0, true},
		"pool with much traffic":     {postgres, eventloop.Complete, 20 << 10, true},
		"pool next to a transaction": {IdleRule{Postgres: true, InTransaction: true}, eventloop.Complete, 90, true},
		"transaction":                {postgres, eventloop.Unfinished, 90, false},
		"query after its first rows": {postgres, eventloop.Unrecognized, 0, false},
		"pool with TLS":              {postgres, eventloop.Encrypted, 0, true},
		"TLS during a transaction":   {IdleRule{Postgres: true, InTransaction: true}, eventloop.Encrypted, 90, false},
		"MySQL pool":                 {mysql, eventloop.Complete, 2 << 10, true},
		"MySQL pool with TLS":        {mysql, eventloop.Encrypted, 90, true},
		"MySQL transaction":          {mysql, eventloop.Unfinished, 90, false},
		"MySQL lock":                 {mysql, eventloop.Complete, 0, false},
		"MySQL lock with TLS":        {mysql, eventloop.Encrypted, 0, false},
		"dump of small tables":       {mysql, eventloop.Complete, 16 << 10, false},
		"pool of another protocol":   {IdleRule{}, eventloop.Unrecognized, 0, true},
	} {
		var u usage
		idle, a := false, eventloop.Activity{Response: 90, Silence: idleAfter, Ending: tt.ending}
		for second := int64(20); second < 60; second++ {
			u.update(tt.rule, a, 500+second*tt.rate, true, time.Duration(second)*time.Second)
			idle = idle || u.idle
		}
		if idle != tt.idle {
			t.Errorf("%s: got idle %t, want %t", name, idle, tt.idle)
		}
		u.update(tt.rule, a, u.moved+90, true, time.Hour)
		if tt.rule.MySQL && u.idle {
			t.Errorf("%s: traffic from before the replica became stale again makes the session idle", name)
		}
	}
}

func TestCloseIdle(t *testing.T) {
	b := newTestServer(t, 0)
	v, pool := b.pool(upstream.Options{}, weirtest.Serve(t, func(c net.Conn) {
		for request := make([]byte, 1); ; {
			if _, err := c.Read(request); err != nil {
				return
			}
			_, _ = c.Write(make([]byte, map[byte]int{'s': 1, 'b': bulkResponse}[request[0]])) // a failure ends the next Read
		}
	}).Addr)
	_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
	backend := pool.Backends()[0]
	query := func(request string, response int64) net.Conn {
		conn := dial(t, addr)
		send(t, conn, request)
		if _, err := io.CopyN(io.Discard, conn, response); err != nil {
			t.Fatal(err)
		}
		return conn
	}
	closeIdle := func() { b.CloseIdle(map[*upstream.Backend]IdleRule{backend: {Limit: 1}}) }
	expectOpen := func(why string, want int64) {
		t.Helper()
		for range 3 {
			closeIdle()
		}
		if got := backend.Active(); got != want {
			t.Fatalf("%s: %d sessions are open, want %d", why, got, want)
		}
	}
	idle, waiting := query("s", 1), query("w", 0)
	b.awaitPhase(relaying, 2)
	v.SetChooser(upstream.NewWeighted(nil))
	expectOpen("without a better server", 2)
	v.SetChooser(pool)
	bulk := query("b", bulkResponse)
	expectOpen("during a transfer from the same address", 3)
	bulk.Close()
	weirtest.Eventually(t, patience, func() bool { closeIdle(); return backend.Active() == 1 }, "the idle session is closed")
	if _, err := idle.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the idle session has ended with %v, want EOF", err)
	}
	expectOpen("while a response is outstanding", 1)
	send(t, waiting, "s")
	expect(t, waiting, "\x00")
}
