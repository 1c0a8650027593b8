package config

import "fmt"

// Warnings returns problems that do not prevent the configuration from taking effect, sorted by
// position.
func (c *Config) Warnings() Problems { return sortedProblems(c.warnings) }

// warn adds a warning about the value at a path. The hint may be empty.
func (c *checker) warn(at, message, hint string) {
	if c.brokenAt(at) {
		return
	}
	c.cfg.warnings = append(c.cfg.warnings, c.positionOf(at).Problem(at, message, hint))
}

func (c *checker) warnf(at, hint, format string, args ...any) {
	c.warn(at, fmt.Sprintf(format, args...), hint)
}
