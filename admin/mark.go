package admin

import (
	"crypto/rand"
	"crypto/subtle"
	"log/slog"
	"net/http"

	"github.com/weirlb/weir/admin/internal/peer"
)

// MarkProcess declares that this process opens connections for others. Until unmark is called, its connections need a
// login at every admin endpoint on this host. The exception is a Client that talks to an endpoint in this process.
func MarkProcess(log *slog.Logger) (unmark func()) { return peer.Mark(log) }

func isMarked() bool { return peer.IsMarked() }

// processSecret is the credential of a Client inside a marked process, such as that of weir demo. It is valid only in
// this process.
var processSecret = rand.Text()

const processSecretHeader = "Weir-Process-Secret"

func hasProcessSecret(r *http.Request) bool {
	return subtle.ConstantTimeCompare([]byte(r.Header.Get(processSecretHeader)), []byte(processSecret)) == 1
}
