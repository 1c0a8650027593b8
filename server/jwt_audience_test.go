package server

import (
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestStatusNamesTheAudienceOfRejectedTokens(t *testing.T) {
	t.Parallel()
	secret := strings.Repeat("s", 32)
	r := start(t, twoRouters("weir", "jwt: { keys: [ { secret: "+secret+" } ] }", 200))
	status := func(secret string, audience any) int {
		token := weirtest.Token(t, jose.HS256, []byte(secret), "", weirtest.Claims(map[string]any{"aud": audience}))
		return getWithHeader(t, r, "Authorization", "Bearer "+token).StatusCode
	}
	if without, forged := status(secret, nil), status(strings.Repeat("x", 32), "forged"); without != 200 || forged != 401 {
		t.Errorf("got %d without an audience, and %d with a wrong signature", without, forged)
	}
	if got := status(secret, "wiki\x1b"+strings.Repeat("i", 1000)); got != 401 {
		t.Errorf("got %d with an audience", got)
	}
	r.awaitProblems("warning audience-missing middleware m")
	if cause := r.status.Findings().Problems[0].Reason; !strings.Contains(cause, `aud is "wiki\x1bi`) || len(cause) > 400 {
		t.Errorf("got the cause %q", cause)
	}
	if log := r.log.String(); !strings.Contains(log, "has no audience") {
		t.Errorf("no warning in the log:\n%s", log)
	}
}
