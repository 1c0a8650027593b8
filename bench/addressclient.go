package main

import (
	"encoding/json"
	"io"
	"net"
	"sync"
	"time"
)

// addressClient is the job of the client's process, which is in its namespace.
type addressClient struct {
	Target            string
	Interval, Timeout time.Duration
}

// addressRequest is a connection with one request.
type addressRequest struct {
	At     time.Time
	Took   time.Duration
	Failed bool
}

// askAddress makes requests at a steady pace until the input ends, and writes them all.
func askAddress(text string, in io.Reader, out io.Writer) error {
	var c addressClient
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		return err
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = io.Copy(io.Discard, in)
	}()
	var mu sync.Mutex
	var all []addressRequest
	var running sync.WaitGroup
	tick := time.NewTicker(c.Interval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			running.Go(func() {
				r := addressRequest{At: time.Now()}
				r.Failed = c.request() != nil
				r.Took = time.Since(r.At)
				mu.Lock()
				defer mu.Unlock()
				all = append(all, r)
			})
		case <-ended:
			running.Wait()
			return json.NewEncoder(out).Encode(all)
		}
	}
}

func (c addressClient) request() error {
	deadline := time.Now().Add(c.Timeout)
	conn, err := net.DialTimeout("tcp", c.Target, c.Timeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // leaves no port in TIME_WAIT
	}
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	if _, err := conn.Write([]byte("x\n")); err != nil {
		return err
	}
	_, err = io.ReadFull(conn, make([]byte, 2))
	return err
}

// outageOf returns the longest time from a failed request to the next one that succeeded. all is sorted by time.
func outageOf(all []addressRequest) (o addressOutage) {
	var since time.Time
	for _, r := range all {
		o.requests++
		switch {
		case r.Failed:
			o.failed++
			if since.IsZero() {
				since = r.At
			}
			o.took = max(o.took, r.At.Sub(since))
		case !since.IsZero():
			o.took = max(o.took, r.At.Sub(since))
			since = time.Time{}
		}
	}
	return o
}
