package demo

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server"
)

const demoKeyFile = "cluster.key"

// writeDemoKey creates the key of a demo's cluster. Without one, every user of the host could join it.
func writeDemoKey(dir string) error {
	key := base64.StdEncoding.EncodeToString([]byte(rand.Text()))
	return os.WriteFile(filepath.Join(dir, demoKeyFile), []byte(key+"\n"), 0o600)
}

// runNodes runs a weir for each configuration file, calls run when all are ready, and stops them when it returns. Each loads
// its file again when it changes.
func runNodes(ctx context.Context, files []string, o Options, run func(ctx context.Context) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan error, len(files))
	var servers []*server.Server
	for _, file := range files {
		s, err := newNode(file, o, len(files) > 1)
		if err != nil {
			stop()
			return errors.Join(err, join(done, len(servers)))
		}
		servers = append(servers, s)
		go func() { done <- s.Run(ctx) }()
	}
	for _, s := range servers {
		select {
		case err := <-done: // failed to start
			stop()
			return errors.Join(err, join(done, len(files)-1))
		case <-s.Ready():
		}
	}
	err := run(ctx)
	stop()
	return errors.Join(err, join(done, len(files)))
}

// join waits until n servers have stopped and returns their errors.
func join(done <-chan error, n int) error {
	var failed error
	for range n {
		failed = errors.Join(failed, <-done)
	}
	return failed
}

// newNode returns the server for a configuration file. With named, its log says the name of the file.
func newNode(file string, o Options, named bool) (*server.Server, error) {
	load := config.Loader{Paths: []string{file}}.Load
	cfg, err := load()
	if err != nil {
		return nil, err
	}
	log := server.NewLog(o.Log)
	if named {
		log.Logger = log.With("at", strings.TrimSuffix(filepath.Base(file), ".yaml"))
	}
	return server.New(server.Options{Config: cfg, Load: load, Watch: true, Log: log, Build: o.Build}), nil
}

// The demo's ports are below those that Linux gives to outgoing connections, which could take one before a node binds it.
const demoFirstPort, demoPorts = 30000, 2768

// Each process starts at a random port, and goes on from there in later calls.
var (
	demoPortOffset = mathrand.Uint32N(demoPorts)
	demoPortsTried atomic.Uint32
)

// freeAddresses returns n different loopback addresses that are free for TCP and UDP.
func freeAddresses(n int) ([]string, error) {
	var addrs []string
	var err error
	for i := 0; i < demoPorts && len(addrs) < n; i++ {
		addr := fmt.Sprintf("127.0.0.1:%d", demoFirstPort+(demoPortOffset+demoPortsTried.Add(1))%demoPorts)
		if failed := tryBind(addr); failed != nil {
			err = failed
			continue
		}
		addrs = append(addrs, addr)
	}
	if len(addrs) < n {
		return nil, fmt.Errorf("fewer than %d ports from %d to %d are free: %w", n, demoFirstPort, demoFirstPort+demoPorts-1, err)
	}
	return addrs, nil
}

func tryBind(addr string) error {
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	defer ln.Close()
	conn, err := net.ListenPacket("udp", addr)
	if err != nil {
		return err
	}
	return conn.Close()
}
