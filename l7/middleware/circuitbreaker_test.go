package middleware

import (
	"testing"

	"github.com/weirlb/weir/internal/rule/expression"
)

func TestBreakerFunctionsAreServed(t *testing.T) {
	for _, f := range expression.Breaker() {
		c := circuitOf(t, f.Name+map[int]string{0: "()", 1: "(50)", 4: "(1, 2, 3, 4)"}[f.Args]+" >= 0", 1)
		if !c.condition.Holds(func(i int) expression.Value { return expression.Value{Number: c.value(&c.calls[i], 0)} }) {
			t.Errorf("%s is not implemented", f.Name)
		}
	}
}
