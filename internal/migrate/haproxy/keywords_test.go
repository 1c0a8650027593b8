package haproxy

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/migrate/internal/grammar"
)

func TestGrammarHasAllKeywords(t *testing.T) {
	names := slices.Collect(maps.Keys(requestActions))
	for _, table := range []map[string]string{predefinedACLs, variables, families} {
		names = slices.AppendSeq(names, maps.Keys(table))
	}
	for _, k := range slices.Concat(globalKeywords, proxyKeywords, bindOptions, serverOptions) {
		if k.treatment == translated {
			names = append(names, k.names)
		}
	}
	if missing := grammar.HAProxy().Missing(strings.Join(names, " ")); missing != nil {
		t.Errorf("haproxy.txt lacks %q", missing)
	}
}
