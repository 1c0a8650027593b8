package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

const longReason = "tls: failed to verify certificate: x509: certificate signed by unknown authority ☹ see rootCAs"

func checkWidth(t *testing.T, text string, width int) {
	t.Helper()
	for line := range strings.Lines(text) {
		if utf8.RuneCountInString(line) > width+1 {
			t.Errorf("wider than %d:\n%s", width, text)
			return
		}
	}
}

func TestTablesFitAndKeepTheReason(t *testing.T) {
	servers := renderTables([]admin.Backend{
		{Service: "shöp", Protocol: "http", Address: "10.0.0.1:8080", Health: "down", LastCheckError: longReason, HTTP: new(admin.HTTPStats)},
		{Service: "orders", Address: "10.0.0.2:5432", Health: "up"},
	}, time.Now())[0]
	if got := servers[2][:4]; !cmp.Equal(got, []string{"orders", "-", "10.0.0.2:5432", "up"}) {
		t.Errorf("cells %q", got)
	}
	for width := 60; width <= 250; width += 10 {
		text, omitted := servers.format(screen{width: width})
		checkWidth(t, text, width)
		if words := strings.Join(strings.Fields(text), " "); !strings.Contains(words, longReason) ||
			!strings.Contains(words, "10.0.0.1:8080 down") || !strings.Contains(words, "SERVER STATE") || (width == 250 && omitted != nil) {
			t.Errorf("width %d omits %v:\n%s", width, omitted, text)
		}
	}
	servers.format(screen{width: 1}) // must return
	if text, omitted := servers.format(screen{}); !strings.Contains(text, "BACKEND") || omitted != nil || strings.Count(text, "\n") != 3 {
		t.Errorf("in a pipe:\n%s", text)
	}
}

func TestDiscoveryShowsWholeErrors(t *testing.T) {
	address := serveAdmin(t, admin.State{Sources: []admin.Source{{Source: "docker", Error: longReason + "\x1b[2J"}}})
	if _, stdout, _ := weir("discovery", "--admin", address); !strings.Contains(stdout, longReason) || strings.Contains(stdout, "\x1b") {
		t.Errorf("%q", stdout)
	}
}

func busyReport() *admin.TrafficReport {
	r := &admin.TrafficReport{Traffic: admin.Traffic{Time: time.Now()}}
	for i := range 30 {
		name := fmt.Sprint("shop-", i)
		r.Entrypoints = append(r.Entrypoints, admin.EntrypointTraffic{Name: fmt.Sprint("idle-", i)})
		r.Services = append(r.Services, admin.ServiceTraffic{Service: name, Protocol: "http", State: "ok"})
		r.Backends = append(r.Backends, admin.BackendTraffic{Service: name, Address: "10.0.0.1:8080", State: "up"})
	}
	r.Entrypoints[29] = admin.EntrypointTraffic{Name: "busy", Recent: admin.Recent{Last1m: admin.Rates{Requests: 5}}}
	r.Backends[0].State, r.Backends[0].Reason, r.Backends[0].Since = "down", longReason, r.Time
	return r
}

func TestTopFitsASmallTerminal(t *testing.T) {
	text := fitTop(busyReport(), screen{width: 79, height: 24})
	checkWidth(t, text, 79)
	words := strings.Join(strings.Fields(text), " ")
	if strings.Count(text, "\n") > 22 || !strings.Contains(words, longReason) || !strings.Contains(words, "busy") ||
		!strings.Contains(words, "shop-3") || !strings.Contains(words, "RATE/s ERRORS") {
		t.Errorf("\n%s", text)
	}
}

// openTerminal returns both ends of a pseudo-terminal.
func openTerminal(t *testing.T) (keyboard, terminal *os.File) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	var locked, number uint32
	if err != nil || !ioctl(keyboard, syscall.TIOCSPTLCK, unsafe.Pointer(&locked)) || !ioctl(keyboard, syscall.TIOCGPTN, unsafe.Pointer(&number)) {
		t.Fatal("no pseudo-terminal: ", err)
	}
	if terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	return keyboard, terminal
}

func TestTopInATerminal(t *testing.T) {
	address := serveOptions(t, admin.Options{Weir: fixedState{}, Live: admin.Live{
		Traffic: busyReport, Clients: func() []admin.ClientTraffic { return nil },
	}})
	for _, noColor := range []string{"", "1"} {
		keyboard, terminal := openTerminal(t)
		cmd := exec.CommandContext(t.Context(), weirtest.Binary(t), "top", "--admin", address)
		cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.Env = terminal, terminal, terminal, []string{"NO_COLOR=" + noColor}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		var shown []byte
		var reader sync.WaitGroup
		reader.Go(func() {
			for buf := make([]byte, 4096); !strings.Contains(string(shown), "Press q"); {
				n, err := keyboard.Read(buf)
				shown = append(shown, buf[:n]...)
				if err != nil {
					return
				}
			}
			_, _ = keyboard.WriteString("q") // if it fails, the command does not end
		})
		timeout := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() })
		err := cmd.Wait()
		timeout.Stop()
		var mode syscall.Termios
		ioctl(terminal, syscall.TCGETS, unsafe.Pointer(&mode))
		terminal.Close()
		reader.Wait()
		keyboard.Close()
		if err != nil || mode.Lflag&syscall.ECHO == 0 || strings.Contains(string(shown), red+"down") != (noColor == "") {
			t.Errorf("NO_COLOR=%s: %v, terminal flags %x, output %q", noColor, err, mode.Lflag, shown)
		}
	}
}

func TestTablesDropEmptyColumnsFirst(t *testing.T) {
	failures := table{{"TIME", "STATUS", "REQUEST", "ENTRYPOINT"}, {"12:00", "-", "", "orders"}}
	for width, want := range map[int]string{20: "TIME   ENTRYPOINT\n", 80: "TIME   STATUS  REQUEST  ENTRYPOINT\n"} {
		if text, omitted := failures.format(screen{width: width}); !strings.HasPrefix(text, want) || omitted != nil {
			t.Errorf("width %d: got %q without %v, want %q", width, text, omitted, want)
		}
	}
}
