package main

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
)

// The demo's ports are below those that Linux gives to outgoing connections, which could take one before a node binds it.
const demoFirstPort, demoPorts = 30000, 2768

// Each process starts at a random port, and goes on from there in later calls.
var (
	demoPortOffset = rand.Uint32N(demoPorts)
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
