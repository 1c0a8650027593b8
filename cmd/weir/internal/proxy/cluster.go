package proxy

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"github.com/weirlb/weir/config"
)

// ClusterOptions are the flags that make a proxy a node of a cluster.
type ClusterOptions struct {
	VIPs, Join          []string
	KeyFile, Node, Bind string
	KeepConnections     bool
	NodeTimeout         string // as in cluster.nodeTimeout; empty for the default
}

const keyHint = "create the key once with: (umask 077; openssl rand -base64 32 > cluster.key), " +
	"and copy the file to every node"

// together separates the addresses of a value of --vip that move together.
const together = "+"

// addresses returns all virtual IPs.
func (o ClusterOptions) addresses() (all []string) {
	for _, group := range o.VIPs {
		all = append(all, strings.Split(group, together)...)
	}
	return all
}

// addressEntry converts a value of --vip to an entry of cluster.addresses.
func addressEntry(group string) string {
	addrs := strings.Split(group, together)
	if len(addrs) == 1 {
		return "{address: " + scalar(group) + "}"
	}
	return "{address: " + scalar(addrs[0]) + ", with: " + list("%s", addrs[1:]) + "}"
}

// describe returns the line that a starting proxy prints about its source address, or "".
func (o ClusterOptions) describe() string {
	if !o.KeepConnections {
		return ""
	}
	return "Servers will see the virtual IP as the client's address. Allow " + strings.Join(o.addresses(), " and ") +
		" there, besides the nodes' own addresses.\n"
}

func (o ClusterOptions) check() error {
	for _, vip := range o.addresses() {
		if _, err := netip.ParseAddr(vip); err != nil {
			return fmt.Errorf("--vip %s: write an IP address without a port or prefix length", vip)
		}
	}
	for _, node := range o.Join {
		if _, err := config.ParsePeer(peer(node)); err != nil {
			return fmt.Errorf("--join %s: %w", node, err)
		}
	}
	if o.KeepConnections && len(o.VIPs) == 0 {
		return errors.New("--keep-connections needs --vip")
	}
	if o.NodeTimeout != "" && len(o.VIPs) == 0 {
		return errors.New("--node-timeout needs --vip")
	}
	if o.KeyFile == "" && (len(o.VIPs)+len(o.Join) > 0 || o.Node+o.Bind != "") {
		return errors.New("a cluster needs --key-file; " + keyHint)
	}
	return nil
}

// peer converts a value of --join to an entry of cluster.join.
func peer(node string) string { return strings.Replace(strings.TrimSpace(node), "srv://", "srv+", 1) }

// section returns the section cluster, or "".
func (o ClusterOptions) section() string {
	if o.KeyFile == "" {
		return ""
	}
	lines := appendKey([]string{"\ncluster:"}, "node", o.Node)
	lines = appendKey(lines, "bind", o.Bind)
	var peers []string
	for _, node := range o.Join {
		peers = append(peers, peer(node))
	}
	if len(peers) > 0 {
		lines = append(lines, "join: "+list("%s", peers))
	}
	lines = appendKey(lines, "keyFile", o.KeyFile)
	lines = appendKey(lines, "nodeTimeout", o.NodeTimeout)
	var entries []string
	for _, group := range o.VIPs {
		entries = append(entries, addressEntry(group))
	}
	if len(entries) > 0 {
		lines = append(lines, "addresses: ["+strings.Join(entries, ", ")+"]")
	}
	return strings.Join(lines, "\n  ") + "\n"
}

// appendKey appends a line of YAML, unless the value is empty.
func appendKey(lines []string, key, value string) []string {
	if value == "" {
		return lines
	}
	return append(lines, key+": "+scalar(value))
}

// checkHost returns an error if this process cannot be such a node.
func (o ClusterOptions) checkHost() error {
	if _, err := os.Stat(o.KeyFile); o.KeyFile != "" && err != nil {
		return fmt.Errorf("--key-file: %w\n%s", err, keyHint)
	}
	return nil
}
