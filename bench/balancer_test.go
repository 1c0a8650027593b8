package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// example returns the template values for a shape, with a scratch directory and free ports.
func example(t *testing.T, sh shape) site {
	t.Helper()
	network := "tcp"
	for _, sc := range scenarios() {
		if sc.shape == sh {
			network = sc.network()
		}
	}
	const admin, first, second = "127.0.0.1:20002", "127.0.0.1:20003", "127.0.0.1:20004"
	listen, err := freeAddr(network, "127.0.0.1", admin, first, second)
	if err != nil {
		t.Fatal(err)
	}
	at := site{
		Network: network, Listen: listen, Admin: admin, Names: sniNames,
		Origins: [2]string{first, second},
		Dir:     t.TempDir(), MaxConn: maxConn(4000), NoFile: 4000,
	}
	for _, sc := range scenarios() {
		if sc.shape == sh && !sc.rsa {
			if err := at.addScenario(sc); err != nil {
				t.Fatal(err)
			}
		}
	}
	return at
}

// HAProxy supports UDP only for syslog, Caddy only HTTP, and dnsdist only DNS. Each missing shape has a reason.
func TestEveryBalancerHasEveryShape(t *testing.T) {
	for _, b := range knownBalancers() {
		for _, sc := range scenarios() {
			out := (b.name == "haproxy" && sc.network() == "udp" && sc.shape != shapeSyslog) ||
				(b.name == "caddy" && !sc.exchange.HTTP) || (b.name == "dnsdist" && sc.shape != shapeUDPDNS)
			if (b.configs[sc.shape] == "") != out || (b.without(sc.shape) != "") != out {
				t.Errorf("%s in %s: configuration %q, out for %q", b.name, sc.name, b.configs[sc.shape], b.without(sc.shape))
			}
		}
	}
}

// A template that is not named after a shape would be ignored.
func TestEveryConfigurationIsOfAShape(t *testing.T) {
	for _, b := range knownBalancers() {
		for sh := range b.configs {
			if !slices.Contains(shapes(), sh) {
				t.Errorf("%s has a configuration for %s, which no scenario has; there are: %s", b.name, sh, shapeList())
			}
		}
	}
}

func TestVersionIn(t *testing.T) {
	for said, want := range map[string]string{
		"HAProxy version 2.6.12-1+deb12u4 2026/10/17 - https://haproxy.org/": "2.6.12",
		"HAProxy version 3.5-dev5":                       "3.5-dev5",
		"nginx version: nginx/1.22.1":                    "1.22.1",
		"weir v0.1.0, commit abc, go1.26.9 linux/amd64":  "v0.1.0",
		"weir 19aa55f, commit abc, go1.26.9 linux/amd64": "19aa55f",
		"none": "",
	} {
		if got := versionIn(said); got != want {
			t.Errorf("version in %q: %q, want %q", said, got, want)
		}
	}
}

// The rivals have as many hosts and paths as weir.
func TestRivalsGetEveryRoute(t *testing.T) {
	at := example(t, shapeRoute)
	if len(at.Hosts)*len(at.Paths) != 1000 {
		t.Fatalf("%d hosts, %d paths", len(at.Hosts), len(at.Paths))
	}
	for _, b := range rivalBalancers() {
		if err := b.write(shapeRoute, &at); err != nil {
			t.Fatal(err)
		}
	}
	for file, counts := range map[string]map[string]int{
		"nginx.conf": {"server_name site": len(at.Hosts), "location /part": len(at.Hosts) * len(at.Paths)},
		"routes.map": {"/part": len(at.Hosts) * len(at.Paths), "site0099.bench.test/part09/ origin\n": 1},
	} {
		text, err := os.ReadFile(filepath.Join(at.Dir, file))
		if err != nil {
			t.Fatal(err)
		}
		for part, want := range counts {
			if got := strings.Count(string(text), part); got != want {
				t.Errorf("%s has %q %d times, want %d", file, part, got, want)
			}
		}
	}
}

func TestMakeCertificate(t *testing.T) {
	c, err := makeCertificate(t.TempDir(), "www.bench.test")
	if err != nil {
		t.Fatal(err)
	}
	for _, files := range [][2]string{{c.Cert, c.Key}, {c.Bundle, c.Bundle}} {
		pair, err := tls.LoadX509KeyPair(files[0], files[1])
		if err != nil {
			t.Fatal(err)
		}
		key, ok := pair.PrivateKey.(*ecdsa.PrivateKey)
		if !ok || key.Curve != elliptic.P256() || !bytes.Equal(pair.Leaf.Raw, c.der) {
			t.Errorf("%v: another certificate than is configured", files)
		}
		if err := pair.Leaf.VerifyHostname("www.bench.test"); err != nil {
			t.Error(err)
		}
	}
}

func TestFind(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "balancer")
	if err := os.WriteFile(program, []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	for _, name := range []string{"balancer", program} {
		if got, err := (balancer{binary: name}).find(); err != nil || got != program {
			t.Errorf("find %s: %q, %v", name, got, err)
		}
	}
	for _, name := range []string{"no-such-balancer", filepath.Join(dir, "none")} {
		if _, err := (balancer{binary: name}).find(); !errors.Is(err, errMissing) {
			t.Errorf("find %s: %v, want %v", name, err, errMissing)
		}
	}
}

func TestRenderRefusesWhatASiteLacks(t *testing.T) {
	for _, text := range []string{"{{.Nothing}}", "{{"} {
		if _, err := render(text, site{}); err == nil {
			t.Errorf("%q is rendered", text)
		}
	}
}

// The error for a program that fails includes its log.
func TestStartExplainsAFailure(t *testing.T) {
	b := balancer{name: "broken", binary: "/bin/sh", args: []string{"-c", "echo unknown directive in line 7 >&2; exit 1"}}
	_, err := b.start(t.Context(), b.binary, b.args, example(t, shapeTCP), -1)
	if err == nil || !strings.Contains(err.Error(), "unknown directive in line 7") {
		t.Errorf("error %v", err)
	}
}

func TestFreeAddr(t *testing.T) {
	addr, err := freeAddr("tcp", "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := free("tcp", addr); err == nil {
		t.Errorf("%s is free although it is in use", addr)
	}
}

// A UDP address is free until a socket is bound to it.
func TestBound(t *testing.T) {
	addr, err := freeAddr("udp", "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	if err := bound(addr); err == nil {
		t.Errorf("%s is bound already", addr)
	}
	c, err := net.ListenPacket("udp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := bound(addr); err != nil {
		t.Error(err)
	}
	if err := free("udp", addr); err == nil {
		t.Errorf("%s is free although it is in use", addr)
	}
	if err := bound("nowhere"); err == nil {
		t.Error("no error for what is no address")
	}
}
