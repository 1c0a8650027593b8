package haproxy

import (
	"maps"
	"slices"
	"strings"
)

// Vocabulary returns the translated keywords, actions, predefined ACLs and fetches, separated by spaces.
func Vocabulary() string {
	names := slices.Collect(maps.Keys(requestActions))
	for _, table := range []map[string]string{predefinedACLs, variables, families} {
		names = slices.AppendSeq(names, maps.Keys(table))
	}
	for _, k := range slices.Concat(globalKeywords, proxyKeywords, bindOptions, serverOptions) {
		if k.treatment == translated {
			names = append(names, k.names)
		}
	}
	return strings.Join(names, " ")
}
