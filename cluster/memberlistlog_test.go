package cluster

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// All lines about refused packets are counted, but only some are written.
func TestMemberlistLog(t *testing.T) {
	var out bytes.Buffer
	j := newMemberlistLog(slog.New(slog.NewTextHandler(&out, nil)))
	logger := j.logger()
	for range 1000 {
		logger.Printf("[ERR] memberlist: Decrypt packet failed: no installed keys could decrypt the message from=1.2.3.4:5")
	}
	logger.Printf("[DEBUG] memberlist: chatter")
	for len(j.queue) > 0 {
		l := <-j.queue
		j.log.LogAttrs(t.Context(), l.level, l.text)
	}
	if n := strings.Count(out.String(), "\n"); n != maxLogLines {
		t.Errorf("%d lines are written", n)
	}
	if j.wrongKey.Load() != 1000 || strings.Contains(out.String(), "memberlist") || !strings.Contains(out.String(), "level=WARN") {
		t.Errorf("counted %d; written:\n%s", j.wrongKey.Load(), out.String())
	}
	if suppressed, ok := j.admit(slog.LevelWarn, time.Now().Add(logWindow)); !ok || suppressed != 1000-maxLogLines {
		t.Errorf("%d lines are reported missing, %t", suppressed, ok)
	}
}

// Every restart of a node makes memberlist refute the entry of the process before.
func TestRefutingAnEarlierProcessIsNoWarning(t *testing.T) {
	j := newMemberlistLog(slog.New(slog.NewTextHandler(new(bytes.Buffer), nil)))
	j.logger().Printf("[WARN] memberlist: Refuting an alive message for 'lb' (10.0.0.1:7946) meta:([1 2] VS [1 3]), vsn:([1] VS [1])")
	if len(j.queue) > 0 {
		t.Errorf("logged %+v", <-j.queue)
	}
}
