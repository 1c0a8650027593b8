package admin

import (
	"log/slog"
	"net/http"
	"slices"
)

// Role is what a user may do. Each role includes those before it.
type Role string

// The roles.
const (
	RoleMetrics  Role = "metrics"  // /metrics and the probes
	RoleReadOnly Role = "readOnly" // all queries
	RoleFull     Role = "full"     // everything
)

var roles = []Role{RoleMetrics, RoleReadOnly, RoleFull}

// includes reports whether r has all permissions of needed.
func (r Role) includes(needed Role) bool {
	return slices.Index(roles, r) >= slices.Index(roles, needed)
}

// WhoAmI is the response of /api/v1/whoami.
type WhoAmI struct {
	Name  string `json:"name"`  // name of the token or certificate; empty without a login
	Role  Role   `json:"role"`  // readOnly or full
	Login string `json:"login"` // token, certificate, router (an auth middleware) or none

	Hint string `json:"hint,omitempty"` // how a reader without a login gets more permissions
}

// Secret is a key. It is only visible in requests, not in logs or formatted output.
type Secret []byte

// LogValue hides the secret.
func (Secret) LogValue() slog.Value { return slog.StringValue("(secret)") }

// String hides the secret.
func (Secret) String() string { return "(secret)" }

// GoString hides the secret.
func (Secret) GoString() string { return "(secret)" }

// localHeader names the local socket in a response with status 401.
const localHeader = "Weir-Local-Socket"

func isLocalCommand(r *http.Request) bool {
	return r.Method == http.MethodPost && (r.URL.Path == "/api/v1/reload" || r.URL.Path == "/api/v1/upgrade")
}
