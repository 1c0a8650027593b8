package memory

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func noneReserved(int) bool { return false }

func appendTo(s *Spill, text string) error {
	done := make(chan error)
	s.Append([]byte(text), func(err error) { done <- err })
	return <-done
}

func TestSpill(t *testing.T) {
	var b Budget
	dir := t.TempDir()
	b.Spills.SetDirs(dir+"/missing", dir)
	s := b.NewSpill(noneReserved)
	if err := errors.Join(appendTo(s, "one "), appendTo(s, "two")); err != nil || b.Spills.Bytes() != 7 {
		t.Fatalf("%d bytes are on disk: %v", b.Spills.Bytes(), err)
	}
	if names, _ := os.ReadDir(dir); len(names) > 0 {
		t.Errorf("others can open %v", names)
	}
	text, done := make([]byte, 5), make(chan error)
	s.ReadAt(text, 2, func(err error) { done <- err })
	if err := <-done; err != nil || string(text) != "e two" {
		t.Errorf("read %q, %v", text, err)
	}
	s.Close()
	weirtest.Eventually(t, time.Minute, func() bool { return b.Spills.Bytes() == 0 }, "the file is deleted")
	if err := appendTo(s, "three"); !errors.Is(err, os.ErrClosed) {
		t.Errorf("a write after Close: %v", err)
	}
}

func TestSpillWithoutRoom(t *testing.T) {
	dir := t.TempDir()
	for _, tt := range []struct {
		dir      string
		others   int64 // bytes in other files
		reserved bool
		want     string
	}{
		{dir + "/missing", 0, false, "/missing: no such file or directory"},
		{dir, 0, true, "no descriptor is left"},
		{dir, 1 << 62, false, dir + ": the disk is full"},
	} {
		var b Budget
		b.Spills.SetDirs(tt.dir)
		b.Spills.bytes.Store(tt.others)
		s := b.NewSpill(func(int) bool { return tt.reserved })
		if err := appendTo(s, "x"); err == nil || !strings.Contains(err.Error(), tt.want) || b.Spills.Bytes() != tt.others {
			t.Errorf("got %v and %d bytes, want %q", err, b.Spills.Bytes(), tt.want)
		}
		s.Close()
	}
}
