package plan

import (
	"strings"

	"github.com/weirlb/weir/upstream"
)

// httpSuffix marks HTTP services in the keys of pools, which TCP, UDP and HTTP share. Configured names end before an @.
const httpSuffix = "@http"

func HTTPKey(name string) string { return name + httpSuffix }

// udpSuffix does the same for UDP, in the keys of services, pools and middlewares.
const udpSuffix = "@udp"

func UDPKey(name string) string { return name + udpSuffix }

// tcpSuffix marks TCP services whose name ends like a key of another protocol: shop@http is a service of the provider http.
const tcpSuffix = "@tcp"

func tcpKey(name string) string {
	if _, protocol := SplitKey(name); protocol != "tcp" || strings.HasSuffix(name, tcpSuffix) {
		return name + tcpSuffix
	}
	return name
}

// SplitKey splits a key into name and protocol.
func SplitKey(key string) (name, protocol string) {
	if name, ok := strings.CutSuffix(key, httpSuffix); ok {
		return name, "http"
	}
	if name, ok := strings.CutSuffix(key, udpSuffix); ok {
		return name, "udp"
	}
	return strings.TrimSuffix(key, tcpSuffix), "tcp"
}

// ServiceNames returns the names in keys.
func ServiceNames(keys []string) (names []string) {
	for _, key := range keys {
		name, _ := SplitKey(key)
		names = append(names, name)
	}
	return names
}

// ServiceName returns the configured name of a backend's service.
func ServiceName(k upstream.Key) string {
	name, _ := SplitKey(k.Service)
	return name
}
