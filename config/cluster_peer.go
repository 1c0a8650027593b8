package config

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// Peer is an entry of cluster.join: a node to contact.
type Peer struct {
	Host string // an address or host name, or the name of an SRV record if SRV is set
	Port uint16 // 0 = default port; always 0 with SRV, because the record has the port
	SRV  bool
}

// peerForm is the hint for invalid entries.
const peerForm = `write an ip or host, with or without a port, like "10.0.0.12:7946", or srv+NAME`

// ParsePeer parses an entry of cluster.join.
func ParsePeer(s string) (Peer, error) {
	p, wrong := parsePeer(s)
	if wrong != nil {
		return Peer{}, errors.New(wrong.message)
	}
	return p, nil
}

func parsePeer(s string) (Peer, *valueError) {
	name, srv := strings.CutPrefix(s, "srv+")
	if srv {
		if !isHostName(name) {
			return Peer{}, &valueError{strconv.Quote(abbreviated(name)) + " is not the name of an SRV record", `write it like "srv+_weir._tcp.example.com"`}
		}
		return Peer{Host: name, SRV: true}, nil
	}
	if addr, err := netip.ParseAddr(s); err == nil {
		return Peer{Host: addr.Unmap().String()}, reachable(s, addr)
	}
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		host, port = s, ""
	}
	p := Peer{Host: host}
	if err == nil {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return Peer{}, &valueError{strconv.Quote(abbreviated(port)) + " is not a port", peerForm}
		}
		p.Port = uint16(n)
	}
	addr, err := netip.ParseAddr(host)
	switch {
	case err == nil:
		p.Host = addr.Unmap().String()
		return p, reachable(s, addr)
	case !isHostName(host) || looksLikeAddress(host):
		return Peer{}, &valueError{strconv.Quote(abbreviated(s)) + " is neither an address nor the name of a host", peerForm}
	}
	return p, nil
}

// reachable rejects addresses that no node can have.
func reachable(s string, addr netip.Addr) *valueError {
	if addr.IsUnspecified() || addr.IsMulticast() {
		return &valueError{strconv.Quote(abbreviated(s)) + " is not the address of a node", ""}
	}
	return nil
}

// looksLikeAddress reports whether the last label is a number. No host name ends in one
// (RFC 3696 section 2), so 10.0.0.300 is an invalid address.
func looksLikeAddress(host string) bool {
	bare := strings.TrimSuffix(host, ".")
	last := bare[strings.LastIndexByte(bare, '.')+1:]
	return !strings.ContainsFunc(last, func(r rune) bool { return r < '0' || r > '9' })
}

// folded returns p in canonical form, for comparison. DNS names are case-insensitive.
func (p Peer) folded() Peer {
	p.Host = strings.ToLower(strings.TrimSuffix(p.Host, "."))
	if p.Port == 0 && !p.SRV {
		p.Port = clusterPort
	}
	return p
}

// Limits of package cluster.
const (
	MinClusterKey  = 16 // bytes of a key
	MaxClusterKeys = 4
)

// keyHint says how to create a key.
const keyHint = "make a key with: openssl rand -base64 32"
