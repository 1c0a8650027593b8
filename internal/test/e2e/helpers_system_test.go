//go:build system

package e2e_test

import (
	"strings"
)

// portOf returns the port of an address.
func portOf(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }
