package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server"
)

// demoScene shows one feature of weir under load, in about a minute. run prints what happens and ends by itself, or when ctx
// does.
type demoScene struct {
	name, short string
	run         func(ctx context.Context, out io.Writer) error
}

// demoScenes returns the scenes of "weir demo --scene", in the order of the help.
func demoScenes() []demoScene {
	return []demoScene{
		{"hold", "restart the only server of a service: clients wait instead of failing", runHoldScene},
		{"spread", "empty a server with thousands of connections, and fill it again: clients reconnect evenly", runSpreadScene},
		{"apply", "a configuration with a mistake reaches one of three nodes, for seconds", runApplyScene},
	}
}

// findScene returns the scene with a name.
func findScene(scenes []demoScene, name string) (demoScene, error) {
	var names []string
	for _, s := range scenes {
		if s.name == name {
			return s, nil
		}
		names = append(names, s.name)
	}
	return demoScene{}, fmt.Errorf("--scene %s: no such scene, there are: %s", name, strings.Join(names, ", "))
}

// describeScenes returns a line for each scene, for the help.
func describeScenes(scenes []demoScene) string {
	var b strings.Builder
	for _, s := range scenes {
		fmt.Fprintf(&b, "\n  %-8s %s", s.name, s.short)
	}
	return b.String()
}

func sceneCompletions(scenes []demoScene) []cobra.Completion {
	var names []cobra.Completion
	for _, s := range scenes {
		names = append(names, cobra.CompletionWithDesc(s.name, s.short))
	}
	return names
}

const demoKeyFile = "cluster.key"

// writeDemoKey creates the key of a demo's cluster. Without one, every user of the host could join it.
func writeDemoKey(dir string) error {
	key := base64.StdEncoding.EncodeToString([]byte(rand.Text()))
	return os.WriteFile(filepath.Join(dir, demoKeyFile), []byte(key+"\n"), 0o600)
}

// runNodes runs a weir for each configuration file, calls run when all are ready, and stops them when it returns. Each loads
// its file again when it changes.
func runNodes(ctx context.Context, files []string, logTo io.Writer, run func(ctx context.Context) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan error, len(files))
	var servers []*server.Server
	for _, file := range files {
		s, err := newNode(file, logTo, len(files) > 1)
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
func newNode(file string, logTo io.Writer, named bool) (*server.Server, error) {
	load := config.Loader{Paths: []string{file}}.Load
	cfg, err := load()
	if err != nil {
		return nil, err
	}
	log := server.NewLog(logTo)
	if named {
		log.Logger = log.With("at", strings.TrimSuffix(filepath.Base(file), ".yaml"))
	}
	return server.New(server.Options{Config: cfg, Load: load, Watch: true, Log: log, Build: build()}), nil
}
