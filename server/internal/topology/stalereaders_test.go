package topology

import (
	"testing"
	"time"

	"github.com/weirlb/weir/health"
)

func TestIdleSessionsLeaveStaleReplicas(t *testing.T) {
	const never = 400
	start := time.Now()
	breaks := func(e *replicaEvidence) { e.check.Replication = health.Replication{Fault: "stopped", Since: start} }
	lags := func(e *replicaEvidence) {
		e.maxLag, e.check.Lag, e.check.Outcome.Readable = 5*time.Second, 6*time.Second, true
	}
	omit := func(e *replicaEvidence, own, listed health.Replication) {
		e.unlisted, e.check.Replication, e.listed = true, own, []health.Replication{listed}
	}
	at := func(position int) health.Replication { return health.Replication{Position: uint64(100 + position)} }
	for name, tt := range map[string]struct {
		evidence func(e *replicaEvidence, second int)
		want     int // the second in which the sessions begin to leave
	}{
		"broken":                  {func(e *replicaEvidence, _ int) { breaks(e) }, 90},
		"broken, nothing better":  {func(e *replicaEvidence, _ int) { breaks(e); e.better = false }, never},
		"outage of the primary":   {func(e *replicaEvidence, s int) { breaks(e); e.better = s > 200 }, 290},
		"broken before an outage": {func(e *replicaEvidence, s int) { breaks(e); e.better = s < 85 || s >= 200 }, 210},
		"lag":                     {func(e *replicaEvidence, _ int) { lags(e) }, 10},
		"lag, nothing better":     {func(e *replicaEvidence, _ int) { lags(e); e.better = false }, never},
		"brief lags":              {func(e *replicaEvidence, s int) { lags(e); e.check.Outcome.Readable = s%10 > 0 }, never},
		"lag without maxLag":      {func(e *replicaEvidence, _ int) { e.check.Lag = time.Hour }, never},
		"promoted":                {func(e *replicaEvidence, _ int) { lags(e); e.check.Lag = 0 }, never},
		"stopped, with maxLag":    {func(e *replicaEvidence, _ int) { lags(e); breaks(e); e.check.Lag = 0 }, 16},

		"unlisted, idle":         {func(e *replicaEvidence, _ int) { omit(e, at(0), at(0)) }, never},
		"unlisted, keeps pace":   {func(e *replicaEvidence, s int) { omit(e, at(s), at(s+5)) }, never},
		"unlisted, left behind":  {func(e *replicaEvidence, s int) { omit(e, at(0), at(s+1)) }, 31},
		"unlisted, other log":    {func(e *replicaEvidence, s int) { omit(e, at(s+1000), at(s)) }, 31},
		"unlisted, no positions": {func(e *replicaEvidence, _ int) { omit(e, health.Replication{}, at(0)) }, never},
		"unlisted, other source": {func(e *replicaEvidence, _ int) {
			omit(e, health.Replication{Source: 1}, health.Replication{Source: 2})
		}, 10},
	} {
		var r staleReplica
		got := 0
		for ; got < never; got++ {
			e := &replicaEvidence{better: true}
			tt.evidence(e, got)
			if r.judge(e, start.Add(time.Duration(got)*time.Second)) != "" {
				break
			}
		}
		if got != tt.want {
			t.Errorf("%s: the sessions leave after %d s, want %d", name, got, tt.want)
		}
	}
}
