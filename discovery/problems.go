package discovery

import (
	"slices"
	"strings"
)

// problems is a list of errors that is printed on one line, for tables and logs.
type problems []error

// joinErrors joins errors. It returns nil if all are nil.
func joinErrors(errs ...error) error {
	var p problems
	for _, err := range errs {
		if err != nil {
			p = append(p, err)
		}
	}
	switch len(p) {
	case 0:
		return nil
	case 1:
		return p[0]
	}
	return p
}

func (p problems) Error() string {
	var texts []string
	for _, err := range p {
		if text := err.Error(); !slices.Contains(texts, text) { // attempts often fail alike
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, "; ")
}

// Unwrap supports errors.Is and errors.As.
func (p problems) Unwrap() []error { return p }
