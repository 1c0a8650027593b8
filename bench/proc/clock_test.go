package proc

import (
	"os/exec"
	"testing"
	"time"
)

// TestClock checks that the work of another process counts, and that its exit takes nothing back.
func TestClock(t *testing.T) {
	busy := exec.CommandContext(t.Context(), "sh", "-c", "while :; do :; done")
	if err := busy.Start(); err != nil {
		t.Fatal(err)
	}
	clock, err := NewClock()
	if err != nil {
		t.Fatal(err)
	}
	pid := busy.Process.Pid
	clock.last = map[int]time.Duration{pid: clock.last[pid]} // other tests run, too
	var used time.Duration
	for end := time.Now().Add(time.Minute); used < 20*time.Millisecond; used += clock.Lap() {
		if time.Now().After(end) {
			t.Fatalf("a busy process has used %v in a minute", used)
		}
	}
	if err := busy.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = busy.Wait() // killed
	if all := busy.ProcessState.UserTime() + busy.ProcessState.SystemTime(); used > all+time.Millisecond {
		t.Errorf("the laps add up to %v, and the process has used %v", used, all)
	}
	if lap := clock.Lap(); lap != 0 {
		t.Errorf("a lap of %v after the exit", lap)
	}
}
