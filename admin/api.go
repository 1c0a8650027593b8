package admin

import (
	"fmt"
	"strings"
)

// notNil replaces nil by an empty list, which JSON encodes as [] instead of null.
func notNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// unixPath returns the path in an address of the form unix:/run/weir.sock.
func unixPath(address string) (string, bool) { return strings.CutPrefix(address, "unix:") }

// notReadyText is all that /readyz says without ?verbose: the probe can be public, and the reasons name services.
const notReadyText = "not ready\n"

// Version is the response of /version and the output of `weir version --json`.
type Version struct {
	Version   string `json:"version"`
	Commit    string `json:"commit"`
	GoVersion string `json:"goVersion"`
	Flavor    string `json:"flavor"` // slim, default or full
}

// protocols lists the protocols; each has its own service names.
var protocols = []string{"tcp", udp, "http"}

func unknownProtocol(name string) string {
	return fmt.Sprintf("protocol %q is none of %s", name, strings.Join(protocols, ", "))
}

// problem is the body of every JSON error response.
type problem struct {
	Error string `json:"error"`
}

// udp is the protocol that has flows instead of connections.
const udp = "udp"
