package main

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
)

// clientProtocol sends a fixed request and checks the response. It does less work than a client library, whose time
// would hide the differences between balancers.
type clientProtocol struct {
	login   func(*clientConn) error // may be nil
	request func(*clientConn) error
}

// clientConn is a connection with room for a response.
type clientConn struct {
	net.Conn
	response [1024]byte
}

// roundTrip sends a request, and reads until the response has the given end. The response must contain want.
func (c *clientConn) roundTrip(request, want, end string) error {
	if _, err := io.WriteString(c, request); err != nil {
		return err
	}
	got := c.response[:0]
	for len(got) == 0 || !bytes.HasSuffix(got, []byte(end)) {
		n, err := io.ReadAtLeast(c, c.response[len(got):], 1)
		if err != nil {
			return fmt.Errorf("read the response after %q: %w", got, err)
		}
		got = got[:len(got)+n]
	}
	if !bytes.Contains(got, []byte(want)) {
		return fmt.Errorf("the response %q lacks %q", got, want)
	}
	return nil
}

var redisProtocol = clientProtocol{request: func(c *clientConn) error {
	return c.roundTrip("*1\r\n$4\r\nPING\r\n", "+PONG", "\r\n")
}}

// Messages of PostgreSQL's protocol 3.0.
const (
	pgStartup       = "\x00\x00\x00\x17\x00\x03\x00\x00user\x00postgres\x00\x00"
	pgAuthenticated = "R\x00\x00\x00\x08\x00\x00\x00\x00"
	pgQuery         = "Q\x00\x00\x00\x0dselect 1\x00"
	pgReady         = "Z\x00\x00\x00\x05I"
)

var postgresProtocol = clientProtocol{
	login:   func(c *clientConn) error { return c.roundTrip(pgStartup, pgAuthenticated, pgReady) },
	request: func(c *clientConn) error { return c.roundTrip(pgQuery, "SELECT 1", pgReady) },
}

// DNS messages without their ID.
const (
	dnsQuery     = "\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x03www\x05bench\x04test\x00\x00\x01\x00\x01"
	dnsOneAnswer = "\x85\x80\x00\x01\x00\x01"
)

var dnsProtocol = clientProtocol{request: func(c *clientConn) error {
	id := string([]byte{byte(rand.Int()), byte(rand.Int())})
	return c.roundTrip(id+dnsQuery, id+dnsOneAnswer, "")
}}

var httpProtocol = clientProtocol{request: func(c *clientConn) error {
	return c.roundTrip("GET / HTTP/1.1\r\nHost: www.bench.test\r\n\r\n", "HTTP/1.1 200", "\r\n\r\n"+webPage)
}}

var httpsProtocol = clientProtocol{request: httpProtocol.request, login: func(c *clientConn) error {
	secure := tls.Client(c.Conn, &tls.Config{
		ServerName: sniNames[0], CurvePreferences: []tls.CurveID{tls.X25519},
		InsecureSkipVerify: true, // webServer signs its own certificate
	})
	c.Conn = secure
	return secure.Handshake()
}}
