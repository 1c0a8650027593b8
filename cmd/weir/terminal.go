package main

import (
	"cmp"
	"io"
	"os"
	"strings"
	"syscall"
	"unsafe"
)

// screen describes where output goes. The zero value is a file or a pipe.
type screen struct {
	width, height int // in characters; zero if the output is not a terminal
	color         bool
}

func screenOf(w io.Writer) screen {
	var size struct{ rows, columns, x, y uint16 } // struct winsize, see ioctl_tty(2)
	if f, ok := w.(*os.File); !ok || !ioctl(f, syscall.TIOCGWINSZ, unsafe.Pointer(&size)) {
		return screen{}
	}
	return screen{
		width: cmp.Or(int(size.columns), 80), height: cmp.Or(int(size.rows), 24), // a serial console has no size
		color: os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb",
	}
}

func ioctl(f *os.File, request uintptr, arg unsafe.Pointer) (ok bool) {
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), request, uintptr(arg))
	return errno == 0
}

// Control sequences of ECMA-48.
const (
	cursorHome = "\x1b[H"
	clearLine  = "\x1b[K" // from the cursor to the end of the line
	clearBelow = "\x1b[J"

	normal = "\x1b[0m"
	bold   = "\x1b[1m"
	faint  = "\x1b[2m"
	red    = "\x1b[31m"
	green  = "\x1b[32m"
	yellow = "\x1b[33m"
	cyan   = "\x1b[36m"
)

// paint returns text in a style, if the screen has color and the style is not empty.
func (s screen) paint(style, text string) string {
	if !s.color || style == "" || text == "" {
		return text
	}
	return style + text + normal
}

// stateColor returns the color for a cell such as "up,draining", or "" if the state is neither good nor bad.
func stateColor(state string) string {
	color := ""
	for _, word := range strings.FieldsFunc(state, func(r rune) bool { return r == ',' || r == ' ' }) {
		switch word {
		case "down", "failing", "failed", "ejected", "panic", "expired", "conflict":
			return red
		case "degraded", "queueing", "empty", "expiring", "warning":
			color = yellow
		case "held", "draining", "pending":
			color = cyan
		case "up", "ok", "alive":
			color = green
		}
	}
	return color
}

// redraw replaces the content of a terminal with the lines that fit. Overwriting each line avoids flicker.
func (s screen) redraw(w io.Writer, text string) error {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	lines = lines[:min(len(lines), max(s.height-1, 1))]
	_, err := io.WriteString(w, cursorHome+strings.Join(lines, clearLine+"\n")+clearLine+"\n"+clearBelow)
	return err
}

// onQuitKey calls quit when the user presses q. If in is not a terminal, it does nothing. The caller must call restore
// to make the terminal echo input and wait for Enter again.
func onQuitKey(in *os.File, quit func()) (restore func()) {
	var saved syscall.Termios
	if !ioctl(in, syscall.TCGETS, unsafe.Pointer(&saved)) {
		return func() {}
	}
	unbuffered := saved
	unbuffered.Lflag &^= syscall.ICANON | syscall.ECHO
	unbuffered.Cc[syscall.VMIN], unbuffered.Cc[syscall.VTIME] = 1, 0
	ioctl(in, syscall.TCSETS, unsafe.Pointer(&unbuffered))
	go func() {
		defer quit()
		for key := []byte{0}; key[0] != 'q' && key[0] != 'Q'; {
			if _, err := in.Read(key); err != nil {
				return
			}
		}
	}()
	return func() { ioctl(in, syscall.TCSETS, unsafe.Pointer(&saved)) }
}
