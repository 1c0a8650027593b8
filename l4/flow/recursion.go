package flow

import "net/netip"

// sharedAddressSpace is used by carrier-grade NAT and by overlay networks (RFC 6598).
var sharedAddressSpace = netip.MustParsePrefix("100.64.0.0/10")

// isPublicRecursion reports whether a DNS response is the result of recursion for a client with a public address.
// The response must have a complete header.
func isPublicRecursion(response []byte, client netip.Addr) bool {
	const authoritative, recursionAvailable, noError, nameError = 0x04, 0x80, 0, 3
	code := response[3] & 0x0f
	if response[2]&authoritative != 0 || response[3]&recursionAvailable == 0 || (code != noError && code != nameError) {
		return false
	}
	client = client.Unmap()
	return !client.IsPrivate() && client.IsGlobalUnicast() && !sharedAddressSpace.Contains(client)
}
