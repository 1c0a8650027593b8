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

const clusterKeyFile = "cluster.key"

// writeClusterKey creates the cluster key. Without a key, any user on the host could join the cluster.
func writeClusterKey(dir string) error {
	key := base64.StdEncoding.EncodeToString([]byte(rand.Text()))
	return os.WriteFile(filepath.Join(dir, clusterKeyFile), []byte(key+"\n"), 0o600)
}

// runNodes starts a node for each configuration file, calls run once all are ready, and stops the nodes when run
// returns. Each node reloads its file when the file changes.
func runNodes(ctx context.Context, files []string, o Options, run func(ctx context.Context) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan error, len(files))
	var servers []*server.Server
	for _, file := range files {
		s, err := newNode(file, o, len(files) > 1)
		if err != nil {
			stop()
			return errors.Join(err, awaitStopped(done, len(servers)))
		}
		servers = append(servers, s)
		go func() { done <- s.Run(ctx) }()
	}
	for _, s := range servers {
		select {
		case err := <-done: // failed to start
			stop()
			return errors.Join(err, awaitStopped(done, len(files)-1))
		case <-s.Ready():
		}
	}
	err := run(ctx)
	stop()
	return errors.Join(err, awaitStopped(done, len(files)))
}

// awaitStopped waits until n servers have stopped and returns their errors.
func awaitStopped(done <-chan error, n int) error {
	var failed error
	for range n {
		failed = errors.Join(failed, <-done)
	}
	return failed
}

// newNode returns the server for a configuration file. If named is set, its log lines include the file's name.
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
	return server.New(server.Options{
		Config: cfg, Load: load, Watch: true, Log: log, Build: o.Build, StateDir: file + ".state",
	}), nil
}

// The ports lie below Linux's ephemeral range, so that no outgoing connection takes one before a node binds it.
const firstPort, numPorts = 30000, 2768

// Each process starts at a random port, and later calls continue from there.
var (
	portOffset = mathrand.Uint32N(numPorts)
	portsTried atomic.Uint32
)

// freeAddresses returns n different loopback addresses that are free for TCP and UDP.
func freeAddresses(n int) ([]string, error) {
	var addrs []string
	var err error
	for i := 0; i < numPorts && len(addrs) < n; i++ {
		addr := fmt.Sprintf("127.0.0.1:%d", firstPort+(portOffset+portsTried.Add(1))%numPorts)
		if failed := tryBind(addr); failed != nil {
			err = failed
			continue
		}
		addrs = append(addrs, addr)
	}
	if len(addrs) < n {
		return nil, fmt.Errorf("fewer than %d ports from %d to %d are free: %w",
			n, firstPort, firstPort+numPorts-1, err)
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
