package demo

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

const (
	stepRate       = 50 // requests per second
	stepFormat     = "%-42s %8v %6v %8v  %s\n"
	steadyTime     = 2 * time.Second // of the load before a fault
	recoveryTime   = 3 * time.Second // of the load after a fault
	requestTimeout = 10 * time.Second
	readyTimeout   = time.Minute
)

// stage runs the scenes whose nodes are processes.
type stage struct {
	out io.Writer
	log *os.File // receives the logs of the nodes
	dir string   // has their files
}

// withStage runs a scene. Only the log outlasts it.
func withStage(out io.Writer, scene func(*stage) error) error {
	dir, err := os.MkdirTemp("", "weir-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := writeClusterKey(dir); err != nil {
		return err
	}
	log, err := os.CreateTemp("", "weir-demo-*.log")
	if err != nil {
		return err
	}
	defer log.Close()
	defer fmt.Fprintf(out, "The nodes' log is in %s.\n", log.Name())
	return scene(&stage{out, log, dir})
}

// weir returns a command that runs this program without the user's settings. It is killed when ctx ends, or when the
// thread that has started it ends.
func (s *stage) weir(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "/proc/self/exe", args...)
	cmd.Args[0] = "weir"
	cmd.Dir, cmd.Stderr = s.dir, s.log
	cmd.Env = []string{"TMPDIR=" + s.dir}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// node is like weir, for a node with its own state directory.
func (s *stage) node(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := s.weir(ctx, append(args, "--engine.loops=1")...)
	cmd.Env = append(cmd.Env, "STATE_DIRECTORY="+s.dir+"/"+name)
	return cmd
}

// await calls try until it succeeds.
func await(ctx context.Context, what string, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if backoff.Sleep(ctx, pollInterval) != nil {
			return fmt.Errorf("waiting for %s: %w", what, err)
		}
	}
}

// step is one line of a scene.
type step struct {
	title   string
	request func(context.Context) (server string, err error)
	fault   func() error // may be nil
}

func (s *stage) printHeader() {
	fmt.Fprintf(s.out, "\n"+stepFormat, "STEP", "REQUESTS", "FAILED", "SLOWEST", "SERVED BY")
}

// play sends requests, causes the fault, and prints what the clients have measured.
func (s *stage) play(ctx context.Context, st step) error {
	var mu sync.Mutex
	before, after := make(map[string]bool), make(map[string]bool)
	faulted := make(chan struct{})
	load := startLoad(ctx, st.title, stepRate, time.Second, func(ctx context.Context) error {
		servers := before
		select {
		case <-faulted:
			servers = after
		default:
		}
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		server, err := st.request(ctx)
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			servers[server] = true
		}
		return err
	})
	err := backoff.Sleep(ctx, steadyTime+rand.N(time.Second/stepRate)) // not in step with the requests
	if err == nil && st.fault != nil {
		err = st.fault()
		close(faulted)
		_ = backoff.Sleep(ctx, recoveryTime) // checked below
	}
	r := load.stop()
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	names := func(set map[string]bool) string {
		return cmp.Or(strings.Join(slices.Sorted(maps.Keys(set)), " "), "none")
	}
	servers := names(before)
	if st.fault != nil {
		servers += ", then " + names(after)
	}
	failed := r.errors.total()
	slowest := fmt.Sprint(r.slowest.Milliseconds(), " ms")
	fmt.Fprintf(s.out, stepFormat, st.title, r.responses.total()+failed, failed, slowest, servers)
	return nil
}
