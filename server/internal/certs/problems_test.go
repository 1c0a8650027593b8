package certs

import (
	"crypto/x509"
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/problem"
)

func TestDiagnoseExpiry(t *testing.T) {
	now := time.Now()
	for days, want := range map[[2]int]string{
		{-87, 3}: "certificate-expiring", {-3, 3}: "", {-90, -1}: "certificate-expired", {-300, 40}: "",
	} {
		var l problem.List
		leaf := &x509.Certificate{NotBefore: now.AddDate(0, 0, days[0]), NotAfter: now.AddDate(0, 0, days[1])}
		diagnoseExpiry(&l, leaf, now)
		got := ""
		for _, p := range l.Finish(new(problem.List), now).Problems {
			got += p.Code
		}
		if got != want {
			t.Errorf("valid in the days %v: got %q, want %q", days, got, want)
		}
	}
}
