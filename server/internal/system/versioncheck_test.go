package system

import (
	"fmt"
	"strings"
	"testing"
)

func TestVersions(t *testing.T) {
	for i, tt := range []struct {
		got  []HostFinding
		want string
	}{
		{checkKernelVersion("4.18.0-553.el8_10.x86_64", false), "not tested"},
		{checkKernelVersion("5.4.0-216-generic", true), "needs Linux 5.6"},
		{checkKernelVersion("5.10.0-32-amd64", true), "[]"},
		{checkKernelVersion("6.1", true), "[]"},
		{checkKernelVersion("", true), "[]"},
		{checkSystemdVersion("systemd 239 (239-82.el8)\n+PAM"), "closes all connections"},
		{checkSystemdVersion("systemd 245 (245.4-4ubuntu3)"), "leaves weir running"},
		{checkSystemdVersion("systemd 252 (252.39-1~deb12u1)"), "[]"},
	} {
		if !strings.Contains(fmt.Sprint(tt.got), tt.want) {
			t.Errorf("case %d: got %v, want %q", i, tt.got, tt.want)
		}
	}
}
