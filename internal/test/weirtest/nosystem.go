//go:build !system

package weirtest

// systemTests reports whether tests may use root and installed programs.
const systemTests = false
