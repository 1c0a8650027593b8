package weirtest

import "net/netip"

// CountryDatabase returns a database in the MaxMind DB format. countries has a code for each IPv4 network, and the
// networks must not overlap.
func CountryDatabase(countries map[string]string) []byte {
	const mapOf, number = 0xe0, 0xc2 // type bytes: a map without its size, and a uint32 of two bytes
	text := func(b []byte, s string) []byte { return append(append(b, 0x40|byte(len(s))), s...) }
	var data, out []byte
	nodes := make([][2]int, 1) // a child is a node, 0 for none, or the complement of an offset in data
	for network, code := range countries {
		p, at := netip.MustParsePrefix(network), 0
		bit := func(i int) byte { return p.Addr().As4()[i/8] >> (7 - i%8) & 1 }
		for i := range p.Bits() - 1 {
			if nodes[at][bit(i)] == 0 {
				nodes[at][bit(i)] = len(nodes)
				nodes = append(nodes, [2]int{})
			}
			at = nodes[at][bit(i)]
		}
		nodes[at][bit(p.Bits()-1)] = ^len(data)
		data = text(text(append(text(append(data, mapOf|1), "country"), mapOf|1), "iso_code"), code)
	}
	for _, node := range nodes {
		for _, child := range node {
			if child == 0 {
				child = len(nodes)
			} else if child < 0 {
				child = len(nodes) + 16 + ^child
			}
			out = append(out, byte(child>>16), byte(child>>8), byte(child))
		}
	}
	out = append(append(append(out, make([]byte, 16)...), data...), "\xab\xcd\xefMaxMind.com\xe4"...)
	for key, n := range map[string]int{"node_count": len(nodes), "record_size": 24, "ip_version": 4, "binary_format_major_version": 2} {
		out = append(text(out, key), number, byte(n>>8), byte(n))
	}
	return out
}
