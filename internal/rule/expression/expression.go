// Package expression parses conditions such as `NetworkErrorRatio() > 0.3 || LatencyAtQuantileMS(50) > 100`: function calls
// that are compared with constants and joined by && || ! ( ). It is the language of Traefik's circuitBreaker.expression and
// buffering.retryExpression. The package knows their functions; the caller provides the values.
package expression

import (
	"fmt"
	"slices"
)

// Kind is the type of a function's result.
type Kind uint8

// The kinds. A Bool is a condition by itself, the others are compared with a constant: a Text only with == and !=.
const (
	Number Kind = iota
	Text
	Bool
)

// Function is a function that expressions may call.
type Function struct {
	Name  string
	Args  int // number of arguments, all of them numbers
	Kind  Kind
	Check func(args []float64) error // returns what is wrong with the arguments; may be nil
}

// Call is a function with its arguments.
type Call struct {
	Name string
	Args []float64
}

// Value is the result of a call, in the field for the function's kind.
type Value struct {
	Number float64
	Text   string
	Bool   bool
}

// Expression is a parsed expression. It never changes.
type Expression struct {
	calls []Call
	root  node
}

// Calls returns the different calls of the expression. The caller must not change the slice.
func (c *Expression) Calls() []Call { return c.calls }

// Holds evaluates the expression. It calls value with indexes of Calls, only for those values that it needs.
func (c *Expression) Holds(value func(call int) Value) bool { return c.root.holds(value) }

// node is a part of an expression.
type node interface {
	holds(value func(call int) Value) bool
}

type (
	and        []node
	or         []node
	not        struct{ operand node }
	flag       struct{ call int } // a call whose result is the condition
	comparison struct {
		call    int
		kind    Kind
		operand string // one of operators
		number  float64
		text    string
	}
)

func (n and) holds(value func(int) Value) bool {
	return !slices.ContainsFunc(n, func(m node) bool { return !m.holds(value) })
}

func (n or) holds(value func(int) Value) bool {
	return slices.ContainsFunc(n, func(m node) bool { return m.holds(value) })
}

func (n not) holds(value func(int) Value) bool { return !n.operand.holds(value) }

func (n flag) holds(value func(int) Value) bool { return value(n.call).Bool }

func (n comparison) holds(value func(int) Value) bool {
	v := value(n.call)
	order := 0
	switch {
	case n.kind == Text && v.Text != n.text, n.kind == Number && v.Number > n.number:
		order = 1
	case n.kind == Number && v.Number < n.number:
		order = -1
	}
	switch n.operand {
	case "==":
		return order == 0
	case "!=":
		return order != 0
	case "<":
		return order < 0
	case "<=":
		return order <= 0
	case ">":
		return order > 0
	}
	return order >= 0
}

// Error is a syntax error.
type Error struct {
	Offset  int    // in bytes, from the start of the text
	Message string // no capital, no full stop
}

func (e *Error) Error() string { return fmt.Sprintf("at byte %d: %s", e.Offset, e.Message) }
