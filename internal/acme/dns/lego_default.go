//go:build !alldns

package dns

// moreProviders is empty without the build tag alldns.
var moreProviders map[string]factory
