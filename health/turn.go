package health

import (
	"context"
	"time"
)

// Waiting clients, other nodes and elections request extra probes, up to 20 per second. If their failures counted, a
// brief fault would reach Fall. A failure therefore counts only if the probe ends after the time of the next scheduled
// probe, its turn. An extra probe that is still running at that time takes the place of the scheduled probe.

// turn returns when the next failure counts. due is the time of the next scheduled probe, or zero if other nodes probe.
func (c *Checker) turn(due time.Time) time.Time {
	if due.IsZero() {
		return c.counted.Add(min(c.options.FastInterval, c.options.Interval))
	}
	return due
}

type turnKey struct{}

// withTurn passes the turn to role checks, which count the failures of a primary themselves.
func withTurn(ctx context.Context, turn time.Time) context.Context {
	return context.WithValue(ctx, turnKey{}, turn)
}

// turnOf returns the value of withTurn, or zero.
func turnOf(ctx context.Context) time.Time {
	turn, _ := ctx.Value(turnKey{}).(time.Time)
	return turn
}

type detectionKey struct{}

// withDetectionTime passes to role checks how long a fault must last until it may cost sessions.
func withDetectionTime(ctx context.Context, o Options) context.Context {
	return context.WithValue(ctx, detectionKey{}, o.detectionTime())
}

func (o Options) detectionTime() time.Duration {
	return time.Duration(o.Fall) * (o.Interval + o.Timeout)
}

// detectionTimeOf returns the value of withDetectionTime, or zero.
func detectionTimeOf(ctx context.Context) time.Duration {
	d, _ := ctx.Value(detectionKey{}).(time.Duration)
	return d
}
