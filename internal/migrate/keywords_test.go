package migrate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/migrate"
	"github.com/weirlb/weir/internal/migrate/haproxy"
	"github.com/weirlb/weir/internal/migrate/internal/grammar"
)

func TestGrammarHasAllKeywords(t *testing.T) {
	if missing := grammar.HAProxy().Missing(haproxy.Vocabulary()); missing != nil {
		t.Errorf("haproxy.txt lacks %q", missing)
	}
}

// TestGrammarIsUsed rejects a section that would mention keywords without testing them.
func TestGrammarIsUsed(t *testing.T) {
	const roots = `no-effect-on-traffic lost rule site doubtful-site tcp-rule variable setting effects effects-start
		global-effects global-effects-start http-check doubtful-check request-check mysql-check smtp-check binary-check`
	for _, g := range []grammar.Grammar{grammar.HAProxy(), grammar.Nginx()} {
		for section := range g {
			if !migrate.IsOneOf(section, roots) && !strings.Contains(fmt.Sprint(g), "<"+section+">") {
				t.Errorf("no test uses the section %s", section)
			}
		}
	}
}

// TestLostForms requires a loss for each form, and none without its marked part.
func TestLostForms(t *testing.T) {
	for _, tt := range []struct {
		read  reader
		frame string
		forms []string
	}{
		{readHAProxy, "listen a :1\nFORM\nserver a 10.0.0.1:1\nserver b 10.0.0.2:1", grammar.HAProxy()["lost"]},
		{readNginx, "upstream u { server a:1; server b:1; } FORM", grammar.Nginx()["lost"]},
	} {
		for _, form := range tt.forms {
			for input, wantLoss := range map[string]bool{grammar.With(form): true, grammar.Without(form): false} {
				_, losses, err := translate(tt.read, strings.Replace(tt.frame, "FORM", input, 1))
				if err != nil || (len(losses) > 0) != wantLoss {
					t.Errorf("%q: got %v and the losses %v, want a loss: %t", input, err, losses, wantLoss)
				}
			}
		}
	}
}
