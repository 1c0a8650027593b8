package config

import (
	"time"

	"github.com/weirlb/weir/internal/rule/expression"
)

// CircuitBreaker rejects requests for a while when its expression is true.
type CircuitBreaker struct {
	Expression       string   `yaml:"expression" need:"true" secret:"no" provider:"yes" doc:"When to open the circuit: NetworkErrorRatio(), ResponseCodeRatio(from, to, dividedByFrom, dividedByTo) and LatencyAtQuantileMS(quantile), compared with numbers, combined by && || ! ( )."`
	CheckPeriod      Duration `yaml:"checkPeriod" min:"1ms" max:"1h" provider:"yes" doc:"Interval at which the expression is evaluated."`
	FallbackDuration Duration `yaml:"fallbackDuration" min:"1ms" max:"24h" provider:"yes" doc:"How long all requests are rejected."`
	RecoveryDuration Duration `yaml:"recoveryDuration" min:"1ms" max:"24h" provider:"yes" doc:"How long the share of accepted requests then grows, from none to half."`
	ResponseCode     int      `yaml:"responseCode" min:"200" max:"599" provider:"yes" doc:"Status for rejected requests."`
}

func (b *CircuitBreaker) setDefaults() {
	b.CheckPeriod = Duration(100 * time.Millisecond)
	b.FallbackDuration = Duration(10 * time.Second)
	b.RecoveryDuration = Duration(10 * time.Second)
	b.ResponseCode = 503
}

func (b *CircuitBreaker) check(c *checker, at string) {
	checkCondition(c, at+".expression", b.Expression, expression.Breaker())
}

// checkCondition checks an expression in the syntax of package expression.
func checkCondition(c *checker, at, text string, functions []expression.Function) {
	if text == "" {
		return // a required one is reported as missing elsewhere
	}
	if _, err := expression.Parse(text, functions); err != nil {
		c.fail(at, err.Error(), "")
	}
}
