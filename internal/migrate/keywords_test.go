package migrate_test

import (
	"testing"

	"github.com/weirlb/weir/internal/migrate/haproxy"
	"github.com/weirlb/weir/internal/migrate/internal/grammar"
)

func TestGrammarHasAllKeywords(t *testing.T) {
	if missing := grammar.HAProxy().Missing(haproxy.Vocabulary()); missing != nil {
		t.Errorf("haproxy.txt lacks %q", missing)
	}
}
