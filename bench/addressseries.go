package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

const (
	keepFlag    = " --keep-connections"
	withOwnPins = "env WEIR_BPF_DIR=bpf " // see mountPins
	keptCommand = withOwnPins + "bin/weir run weir.yaml"
	keptConfig  = `engine: {maxConnections: %d}
listen: {cache: {address: ":6379", servers: [db1], keepConnections: true}}
cluster: {join: [lb1, lb2], keyFile: cluster.key, addresses: [{address: %s}]}
`
	dialers       = 64
	spareSessions = 100 // in the limits of weir and Redis

	busySessions = 20 // send every busyPause; the others send every quietPause
	busyPause    = 20 * time.Millisecond
	quietPause   = 10 * time.Second
	// failureLimit is the time that each failure adds to trialLimit.
	failureLimit = 20 * time.Second
)

// failureSeries is a trial in which the same sessions go through successive failures and a rolling reboot. Its server
// is Redis, because PostgreSQL needs a process for each session.
type failureSeries struct {
	Failures, Sessions int
	MiB                int // that one session carries in each direction before the first failure
}

func benchSeries(ctx context.Context, t trial, out io.Writer) error {
	t.Command, t.trialKey = keptCommand, trialKey{faultRow{Target: ownerTarget, Fault: "series"}, weirName}
	r := t.runIsolated(ctx)
	if r.Error != "" {
		return errors.New(r.Error)
	}
	fmt.Fprintf(out, "%d of %d sessions lost in %d node failures and a rolling reboot; longest pause %.2f s; one session carried %d MiB\n",
		r.Lost, t.Series.Sessions, t.Series.Failures, r.Outage.Seconds(), t.Series.MiB)
	if r.Lost > 0 {
		return errors.New("weir has lost sessions")
	}
	return nil
}

func (s *addressScene) measureSeries() (result trialResult, err error) {
	sessions, err := s.startSeries()
	if err != nil {
		return result, err
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var clients sync.WaitGroup
	for i, e := range sessions {
		interval := quietPause
		if i < busySessions {
			interval = busyPause
		}
		clients.Go(func() { e.work(ctx, interval*time.Duration(i)/time.Duration(len(sessions)), interval) })
	}
	time.Sleep(time.Second)
	for i := 0; i < s.Series.Failures+len(s.nodes) && err == nil; i++ {
		err = s.rebootOwner(i >= s.Series.Failures)
	}
	stop()
	clients.Wait()
	for _, e := range sessions {
		clients.Go(func() { e.exchange([]byte("end")) })
	}
	clients.Wait()
	for i, e := range sessions {
		result.Outage = max(result.Outage, e.longest)
		if e.err != nil {
			log.Printf("session %d is lost: %v", i, e.err)
			result.Lost++
		}
	}
	return result, err
}

func (s *addressScene) startSeries() (sessions []*echoSession, err error) {
	if err := s.startHosts(""); err != nil {
		return nil, err
	}
	redis := fmt.Sprint("redis-server --protected-mode no --save '' --maxclients ", s.Series.Sessions+spareSessions)
	if err := errors.Join(s.primary.start("redis", redis), s.boot(s.nodes[0]), s.boot(s.nodes[1])); err != nil {
		return nil, err
	}
	if err := s.settle(); err != nil {
		return nil, err
	}
	sessions = make([]*echoSession, s.Series.Sessions)
	errs := make([]error, dialers)
	var dialing sync.WaitGroup
	for d := range dialers {
		dialing.Go(func() {
			for i := d; i < len(sessions) && errs[d] == nil; i += dialers {
				sessions[i], errs[d] = openEchoSession(s.client)
			}
		})
	}
	dialing.Wait()
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	log.Print("the sessions are open")
	block := bytes.Repeat([]byte(rand.Text()), 1<<16)[:1<<20]
	for range s.Series.MiB {
		sessions[0].exchange(block)
	}
	return sessions, nil
}

func openEchoSession(client *sceneHost) (*echoSession, error) {
	conn, err := client.dial(sceneVirtual+":6379", readyLimit)
	e := &echoSession{conn: conn, err: err}
	e.exchange([]byte("hello"))
	e.exchange([]byte("again"))
	return e, e.err
}

// mountPins gives the host an empty BPF file system.
func (h *sceneHost) mountPins() error {
	dir := filepath.Join(h.Dir, "bpf")
	_ = syscall.Unmount(dir, syscall.MNT_DETACH) // fails the first time
	return errors.Join(os.MkdirAll(dir, 0o700), syscall.Mount("bpf", dir, "bpf", 0, ""))
}

// boot starts a node with an empty BPF file system.
func (s *addressScene) boot(n *sceneHost) error {
	if err := n.mountPins(); err != nil {
		return err
	}
	config := fmt.Appendf(nil, keptConfig, s.Series.Sessions+spareSessions, sceneVirtual)
	if err := os.WriteFile(filepath.Join(n.Dir, "weir.yaml"), config, 0o600); err != nil {
		return err
	}
	return s.startNode(n)
}

// rebootOwner takes the owner off the network, and returns it without the state of weir and of its kernel.
func (s *addressScene) rebootOwner(planned bool) error {
	n := s.owner
	log.Printf("%s goes down; planned: %t", n, planned)
	if planned {
		if err := n.programs[weirName].Stop(stopGrace); err != nil {
			return err
		}
	}
	reconnect, err := cutCarrier(s, []*sceneHost{n})
	if err == nil && !planned {
		err = n.signal(syscall.SIGKILL)
	}
	if err != nil {
		return err
	}
	time.Sleep(settledFor) // its address expires
	if err := errors.Join(n.run("nft flush ruleset"), reconnect(), s.boot(n)); err != nil {
		return err
	}
	return s.settle()
}

type echoSession struct {
	conn     net.Conn
	request  []byte
	response []byte
	longest  time.Duration
	err      error
}

func (e *echoSession) work(ctx context.Context, wait, interval time.Duration) {
	e.longest = 0
	for ; e.err == nil && pause(ctx, wait) == nil; wait = interval {
		e.exchange([]byte(rand.Text()))
	}
}

// exchange does nothing after an error.
func (e *echoSession) exchange(message []byte) {
	if e.err != nil {
		return
	}
	const command = "*2\r\n$4\r\nECHO\r\n"
	e.request = append(append(fmt.Appendf(e.request[:0], command+"$%d\r\n", len(message)), message...), "\r\n"...)
	message = e.request[len(command):]
	began := time.Now()
	_ = e.conn.SetDeadline(began.Add(sessionPatience)) // fails only for a closed connection
	_, _ = e.conn.Write(e.request)                     // after an error, the read fails too
	e.response = append(e.response[:0], make([]byte, len(message))...)
	if _, e.err = io.ReadFull(e.conn, e.response); e.err == nil && !bytes.Equal(e.response, message) {
		e.err = errors.New("the response differs from the request")
	}
	e.longest = max(e.longest, time.Since(began))
}
