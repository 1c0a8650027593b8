package redis

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
)

// Sentinel configures the discovery of the server through Redis Sentinel.
type Sentinel struct {
	Master             string // the name of the master in Sentinel
	Username, Password string // credentials for Sentinel itself
	Replica            bool   // prefer a replica to the master
	Disconnected       bool   // also use replicas that have lost their link to the master
}

// server returns the address of the server to read from.
func (s *Sentinel) server(ctx context.Context, endpoint string, tlsConfig func() (*tls.Config, error)) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	c, err := dial(ctx, endpoint, tlsConfig, s.Username, s.Password)
	if err != nil {
		return "", fmt.Errorf("Sentinel: %w", err)
	}
	defer c.Close()
	if s.Replica {
		if addr := s.replica(ctx, c); addr != "" {
			return addr, nil
		}
	}
	reply, err := c.do(ctx, "SENTINEL", "get-master-addr-by-name", s.Master)
	if err != nil {
		return "", fmt.Errorf("Sentinel %s: %w", endpoint, err)
	}
	if addr := address(fields(reply)); addr != "" {
		return addr, nil
	}
	return "", fmt.Errorf("Sentinel %s knows no master %q", endpoint, s.Master)
}

// replica returns the address of a healthy replica, or "" if there is none.
func (s *Sentinel) replica(ctx context.Context, c *conn) string {
	reply, _ := c.do(ctx, "SENTINEL", "replicas", s.Master) // on an error, fall back to the master
	all, _ := reply.([]any)
	for _, i := range rand.Perm(len(all)) {
		known := make(map[string]string)
		pairs := fields(all[i])
		for j := 0; j+1 < len(pairs); j += 2 {
			known[pairs[j]] = pairs[j+1]
		}
		flags := known["flags"]
		down := strings.Contains(flags, "s_down") || strings.Contains(flags, "o_down") || strings.Contains(flags, "disconnected")
		if !down && (s.Disconnected || known["master-link-status"] == "ok") {
			return address([]string{known["ip"], known["port"]})
		}
	}
	return ""
}

func fields(reply any) (all []string) {
	list, _ := reply.([]any)
	for _, value := range list {
		text, _ := value.(string)
		all = append(all, text)
	}
	return all
}

func address(pair []string) string {
	if len(pair) != 2 || pair[0] == "" {
		return ""
	}
	return net.JoinHostPort(pair[0], pair[1])
}
