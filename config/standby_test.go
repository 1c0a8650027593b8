package config

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func standbyDocument(protocol string, port int, keys string) string {
	return fmt.Sprintf(`{entryPoints: {in: {address: ":1/%[1]s"}}, %[1]s: {services: {s: {loadBalancer: `+
		`{servers: [{address: "10.0.0.1:%[2]d"}, {address: "10.0.0.2:%[2]d"}], %[3]s}}}}}`, protocol, port, keys)
}

func TestActiveStandbyDefaults(t *testing.T) {
	for port, want := range map[int]string{5672: "tcp", 3306: "mysql", 5432: "postgres"} {
		l := mustParse(t, "x.yaml", standbyDocument("tcp", port, "activeStandby: true")).TCP.Services["s"].LoadBalancer
		if l.HealthCheck.Type != want || time.Duration(l.HoldFor) != 10*time.Second {
			t.Errorf("port %d: got check %s and holdFor %v, want %s and 10s", port, l.HealthCheck.Type, l.HoldFor, want)
		}
	}
	mustParse(t, "x.yaml", standbyDocument("tcp", 3306, "healthCheck: {type: mysql, role: primary}, failbackAfter: 1m"))
}

func TestActiveStandbyProblems(t *testing.T) {
	for _, tt := range []struct{ protocol, keys, want string }{
		{"tcp", "failbackAfter: 1m", "failbackAfter: has no effect without activeStandby"},
		{"tcp", "activeStandby: true, rebalance: 1m", "rebalance: has no effect with activeStandby"},
		{"udp", "activeStandby: true, panicThreshold: 50", "panicThreshold: has no effect with activeStandby"},
		{"udp", "activeStandby: true, failbackAfter: 1m", "failbackAfter: needs a health check"},
	} {
		_, err := Parse("x.yaml", []byte(standbyDocument(tt.protocol, 1000, tt.keys)))
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.keys, err, tt.want)
		}
	}
}
