//go:build !alldns

package dns

// moreProviders are those that the build tag alldns adds.
var moreProviders map[string]factory
