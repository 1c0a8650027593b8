// Package journal gives lines a priority when they go to systemd's journal; see sd-daemon(3).
package journal

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"syscall"
)

// Writer returns w, unless w is connected to the journal. Then it returns a writer that prefixes each line with a
// priority: that of its level if log/slog has written it, and otherwise that of an error.
func Writer(w io.Writer) io.Writer {
	file, ok := w.(*os.File)
	if !ok {
		return w
	}
	info, err := file.Stat()
	if err != nil {
		return w
	}
	stat := info.Sys().(*syscall.Stat_t)
	if os.Getenv("JOURNAL_STREAM") != fmt.Sprintf("%d:%d", stat.Dev, stat.Ino) {
		return w
	}
	return prefixer{w}
}

type prefixer struct{ w io.Writer }

// Write writes whole lines.
func (p prefixer) Write(text []byte) (int, error) {
	var out []byte
	for line := range bytes.Lines(text) {
		out = append(out, priority(line)...)
		out = append(out, line...)
	}
	if _, err := p.w.Write(out); err != nil {
		return 0, err
	}
	return len(text), nil
}

// priority relies on slog, which writes the level directly after the time in both of its formats.
func priority(line []byte) string {
	before, level, _ := bytes.Cut(line, []byte("level"))
	level = bytes.TrimLeft(level, `=":`)
	switch {
	case !bytes.HasPrefix(bytes.TrimLeft(before, `{"`), []byte("time")):
	case bytes.HasPrefix(level, []byte("DEBUG")):
		return "<7>"
	case bytes.HasPrefix(level, []byte("INFO")):
		return "<6>"
	case bytes.HasPrefix(level, []byte("WARN")):
		return "<4>"
	}
	return "<3>"
}
