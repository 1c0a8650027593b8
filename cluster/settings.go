package cluster

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/hashicorp/memberlist"
)

const (
	// DefaultPort is the port of addresses without one.
	DefaultPort = 7946

	// MinSecret is the minimum length of a secret in bytes.
	MinSecret = 16

	maxClusterName = 128 // bytes; the name is in every packet
	maxVersion     = 64  // bytes
)

// ErrSettings is wrapped by all errors about invalid NodeOptions.
var ErrSettings = errors.New("invalid cluster settings")

// NodeOptions configures a node.
type NodeOptions struct {
	Name      string         // of the cluster; nodes of clusters with different names do not connect
	Node      string         // of this node, unique in the cluster
	Bind      netip.AddrPort // for TCP and UDP; port 0: any
	Advertise netip.AddrPort // the address by which other nodes reach this one; zero: Bind; port 0: the port of Bind
	Version   string         // of the program, shown by other nodes; up to 64 bytes

	// Keys are secrets of at least MinSecret bytes, at most MaxEncryptionKeys. The first encrypts, all decrypt. A key
	// is required unless Bind and Advertise are loopback addresses.
	Keys [][]byte

	// Join lists nodes to connect to: IP addresses or host names, with or without a port, and names of SRV records
	// after "srv+". Names are passed to Resolve unchanged; a port of 0 in its result means DefaultPort.
	Join    []string
	Resolve func(ctx context.Context, name string) ([]netip.AddrPort, error)

	Profile Profile // LAN if empty

	// StateFile keeps what the node needs after a restart: its boot, the peers, operator orders and keys. Every change
	// replaces the file by renaming. Empty: nothing is kept.
	StateFile string

	// Watch is called with changes, on a goroutine of its own. While it runs, changes accumulate up to a limit; see
	// Update.Missed. It may call the node's methods, but Leave and Close wait for it.
	Watch func(Update)

	// ManualAcks delays the acknowledgement of another node's order until it is passed to Node.Acknowledge.
	ManualAcks bool

	// Receive is called with each signal of another node, see Node.Signal. It must not block or call the node.
	Receive func(from string, signal []byte)

	Log *slog.Logger // nil: no logging

	// Transport replaces the sockets in tests. The node shuts it down.
	Transport memberlist.NodeAwareTransport
}

// check validates the options and fills in defaults.
func (o NodeOptions) check() (NodeOptions, error) {
	var errs []error
	invalid := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("%w: "+format, append([]any{ErrSettings}, args...)...))
	}
	if err := nameError(o.Name, maxClusterName); err != nil {
		invalid("cluster name %q: %w", o.Name, err)
	}
	if err := nameError(o.Node, MaxName); err != nil {
		invalid("node name %q: %w", o.Node, err)
	}
	if !o.Bind.IsValid() {
		invalid("no bind address")
	}
	if !o.Advertise.IsValid() {
		o.Advertise = o.Bind
	}
	if o.Advertise.Addr().IsUnspecified() {
		invalid("cannot advertise %s: set the address by which other nodes reach this one", o.Advertise)
	}
	if _, ok := o.Profile.timing(); !ok {
		invalid("profile %q: it must be %s or %s", o.Profile, LAN, WAN)
	}
	if len(o.Version) > maxVersion {
		invalid("the version has %d bytes, at most %d are allowed", len(o.Version), maxVersion)
	}
	errs = append(errs, o.keyErrors()...)
	for _, name := range o.Join {
		if _, ok := literal(name); !ok && o.Resolve == nil {
			invalid("%q is not an IP address, and there is no resolver for names", name)
		}
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return o, errors.Join(errs...)
}

func (o NodeOptions) keyErrors() []error {
	var errs []error
	addr := o.Bind
	if addr.Addr().IsLoopback() {
		addr = o.Advertise
	}
	if len(o.Keys) == 0 && !addr.Addr().IsLoopback() && o.Bind.IsValid() {
		errs = append(errs, fmt.Errorf("%w: %s is not a loopback address, so a key is required: set the same secret on all nodes",
			ErrSettings, addr))
	}
	if len(o.Keys) > MaxEncryptionKeys {
		errs = append(errs, fmt.Errorf("%w: %d keys, at most %d", ErrSettings, len(o.Keys), MaxEncryptionKeys))
	}
	for i, secret := range o.Keys {
		if len(secret) < MinSecret {
			errs = append(errs, fmt.Errorf("%w: key %d has %d bytes, at least %d", ErrSettings, i+1, len(secret), MinSecret))
		}
	}
	return errs
}

// nameError returns why a name cannot be used. Names appear in logs and on terminals.
func nameError(name string, limit int) error {
	switch {
	case name == "":
		return errors.New("missing")
	case len(name) > limit:
		return fmt.Errorf("longer than %d bytes", limit)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }):
		return errors.New("contains characters that cannot be printed")
	}
	return nil
}

// label separates clusters on one network: memberlist refuses packets with another label.
func (o NodeOptions) label() string { return "weir/" + o.Name }

// literal parses an IP address, with or without a port.
func literal(name string) (netip.AddrPort, bool) {
	if addr, err := netip.ParseAddrPort(name); err == nil {
		return withPort(addr), true
	}
	addr, err := netip.ParseAddr(name)
	return netip.AddrPortFrom(addr.Unmap(), DefaultPort), err == nil
}

// withPort unmaps an address and sets DefaultPort if it has no port.
func withPort(addr netip.AddrPort) netip.AddrPort {
	port := addr.Port()
	if port == 0 {
		port = DefaultPort
	}
	return netip.AddrPortFrom(addr.Addr().Unmap(), port)
}

// deriveKey derives an AES-256 key from a secret of any length (HKDF, RFC 5869). The cluster's name is part of the
// input, so that two clusters with one secret have different keys.
func deriveKey(secret []byte, cluster string) (EncryptionKey, error) {
	b, err := hkdf.Key(sha256.New, secret, nil, "weir cluster key: "+cluster, len(EncryptionKey{}))
	return EncryptionKey(b), err
}
