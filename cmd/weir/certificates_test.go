package main

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
)

func TestCertificatesRenew(t *testing.T) {
	old := admin.Certificate{Resolver: "le", Names: []string{"a.example", "b.example"}, Fingerprint: "1"}
	renewed, failed := old, old
	renewed.Fingerprint, renewed.Names = "2", []string{"b.example", "a.example"}
	failed.FailedAt, failed.Error = time.Now(), "the CA refuses"
	var current atomic.Pointer[admin.Certificate]
	address := serveOptions(t, admin.Options{
		Weir:         fixedState{},
		Certificates: func() []admin.Certificate { return []admin.Certificate{*current.Load()} },
		RenewCertificates: func(_ context.Context, want admin.RenewCertificates) ([]admin.Certificate, error) {
			if !want.All && want.Names[0] != "a.example" {
				return nil, fmt.Errorf("%w: unknown name", admin.ErrNoSuch)
			}
			return []admin.Certificate{old}, nil
		},
	})
	for _, tt := range []struct {
		args  string
		after admin.Certificate
		code  int
		text  string
	}{
		{"a.example", renewed, 0, "renewed b.example a.example"},
		{"--all", failed, 1, "the CA refuses"},
		{"--all --wait 0", old, 0, "renewing 1 certificate"},
		{"--all --wait 1ns", old, 1, "is not renewed yet"},
		{"c.example", old, 1, "unknown name"},
		{"", old, 2, "either names or --all"},
		{"--all a.example", old, 2, "either names or --all"},
	} {
		current.Store(&tt.after)
		code, stdout, stderr := weir(strings.Fields("certificates renew --admin " + address + " " + tt.args)...)
		if code != tt.code || !strings.Contains(stdout+stderr, tt.text) {
			t.Errorf("%q: exit code %d, %q, %q", tt.args, code, stdout, stderr)
		}
	}
}
