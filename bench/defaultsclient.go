package main

import (
	"cmp"
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

const (
	poolSize    = 20
	busyClients = 64
	burstSize   = 4
	warmUpTime  = 50 * time.Millisecond
	// quietGap precedes each sparse request and each burst. The balancers take turns, so each one is idle for longer.
	quietGap = 20 * time.Millisecond
)

// pattern is a way to send requests.
type pattern struct {
	name        string
	connections int // of a pool
	turns       int // per round
	run         func(c *timedClient, turn time.Duration) (timings, error)
}

var (
	sparse = pattern{"sparse", poolSize, 10, func(c *timedClient, _ time.Duration) (timings, error) {
		return c.sendBursts(1, 1)
	}}
	bursts = pattern{"bursts", poolSize, 1, func(c *timedClient, turn time.Duration) (timings, error) {
		return c.sendBursts(int(turn/quietGap), burstSize)
	}}
	serial = pattern{"serial", poolSize, 2, func(c *timedClient, turn time.Duration) (timings, error) {
		return repeatFor(turn/4, c.requestAny)
	}}
	saturated = pattern{"saturated", busyClients, 1, (*timedClient).saturate}
)

// timedClient times requests to one address.
type timedClient struct {
	defaultsSpec
	name, network, addr string
	pool                []*clientConn // nil entries if each request has its own connection
}

func newTimedClient(name, addr string, sc scenario) *timedClient {
	return &timedClient{defaultsSpec: *sc.defaults, name: name, network: sc.network(), addr: addr}
}

// warmUp opens the pool for a pattern, and lets the balancer open its own sockets.
func (c *timedClient) warmUp(p pattern) (err error) {
	c.pool = make([]*clientConn, p.connections)
	for i := range c.pool {
		if c.pooled {
			if c.pool[i], err = c.connect(); err != nil {
				return err
			}
		}
		if _, err := c.request(c.pool[i]); err != nil {
			return err
		}
	}
	_, err = repeatFor(warmUpTime, c.requestAny)
	return err
}

func (c *timedClient) closePool() {
	for _, conn := range c.pool {
		if conn != nil {
			conn.Close()
		}
	}
}

func (c *timedClient) connect() (*clientConn, error) {
	dialer := net.Dialer{KeepAlive: -1}
	raw, err := dialer.Dial(c.network, c.addr)
	if err != nil {
		return nil, err
	}
	conn := &clientConn{Conn: raw}
	err = conn.SetDeadline(time.Now().Add(reportGrace))
	if err == nil && c.protocol.login != nil {
		err = c.protocol.login(conn)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// request returns the time until the response. With a nil connection, it includes connecting and the login.
func (c *timedClient) request(conn *clientConn) (_ time.Duration, err error) {
	began := time.Now()
	if conn == nil {
		if conn, err = c.connect(); err != nil {
			return 0, err
		}
		defer conn.Close()
	} else if err := conn.SetDeadline(began.Add(reportGrace)); err != nil {
		return 0, err
	}
	err = c.protocol.request(conn)
	return time.Since(began), err
}

func (c *timedClient) requestAny() (time.Duration, error) {
	return c.request(c.pool[rand.IntN(len(c.pool))])
}

// sendBursts sends count groups of consecutive requests, each after a pause.
func (c *timedClient) sendBursts(count, size int) (t timings, _ error) {
	began := time.Now()
	for range count {
		time.Sleep(quietGap)
		for range size {
			d, err := c.requestAny()
			if err != nil {
				return t, err
			}
			t.requests = append(t.requests, d)
		}
	}
	t.elapsed = time.Since(began)
	return t, nil
}

// saturate keeps a request in flight for each connection of the pool.
func (c *timedClient) saturate(turn time.Duration) (all timings, _ error) {
	each, errs := make([]timings, len(c.pool)), make([]error, len(c.pool))
	began := time.Now()
	var running sync.WaitGroup
	for i, conn := range c.pool {
		running.Go(func() {
			each[i], errs[i] = repeatFor(turn-time.Since(began), func() (time.Duration, error) { return c.request(conn) })
		})
	}
	running.Wait()
	all.elapsed = time.Since(began)
	for _, t := range each {
		all.requests = append(all.requests, t.requests...)
	}
	return all, cmp.Or(errs...)
}

// repeatFor sends consecutive requests for a time, but at least one.
func repeatFor(limit time.Duration, request func() (time.Duration, error)) (t timings, _ error) {
	for began := time.Now(); len(t.requests) == 0 || t.elapsed < limit; t.elapsed = time.Since(began) {
		d, err := request()
		if err != nil {
			return t, err
		}
		t.requests = append(t.requests, d)
	}
	return t, nil
}
