package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/admin/internal/peer"
)

// auditEntry is a command in the audit log.
type auditEntry struct {
	Time    time.Time      `json:"time"`
	User    string         `json:"user,omitempty"` // name of the token or client certificate
	Role    Role           `json:"role"`
	Login   string         `json:"login"` // token, certificate or none
	From    string         `json:"from"`  // address, or the process at a Unix socket
	Order   string         `json:"order"` // such as drain
	Details map[string]any `json:"details,omitempty"`
	Status  int            `json:"status"` // HTTP status of the response
	Error   string         `json:"error,omitempty"`
}

// audit records every request that can change something, with its result.
func (s *Server) audit(mux *http.ServeMux, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, pattern := mux.Handler(r)
		if pattern == "" || r.Method == http.MethodGet || r.Method == http.MethodHead {
			next.ServeHTTP(w, r)
			return
		}
		u := userOf(r)
		e := auditEntry{User: u.name, Role: u.role, Login: u.login, From: sourceOf(r), Order: orderName(r.URL.Path)}
		e.Details = auditDetails(r.URL.Query(), keepBody(r))
		answer := &auditedResponse{ResponseWriter: w}
		defer func() { // also if the handler panics
			e.Time, e.Status, e.Error = time.Now(), answer.status, answer.problem()
			if e.Order == "keys" && e.Status != http.StatusOK {
				e.Details = nil // a secret may be in the wrong field
			}
			s.record(e)
		}()
		next.ServeHTTP(answer, r)
	})
}

// Audit records a command that has not come through the endpoint, but over a Unix socket with another protocol. err is
// the command's result.
func (s *Server) Audit(conn net.Conn, role Role, protocol, command string, err error) {
	e := auditEntry{
		Time: time.Now(), Role: role, Login: "none", Order: protocol, Status: http.StatusOK,
		Details: map[string]any{"command": clipText(command)},
	}
	if cred := peer.Of(conn).Credentials(); cred != nil {
		e.From = describeProcess(cred)
	}
	if err != nil {
		e.Status, e.Error = http.StatusUnprocessableEntity, clipText(err.Error())
	}
	s.record(e)
}

// orderName returns the name of a command, such as drain for /api/v1/drain.
func orderName(path string) string {
	return strings.TrimPrefix(strings.TrimPrefix(path, "/api/v1"), "/")
}

// keepBody reads the body, which the handler can then read again, errors included. Its size is limited.
func keepBody(r *http.Request) []byte {
	body, err := io.ReadAll(r.Body)
	var rest io.Reader = http.NoBody
	if err != nil {
		rest = failedReader{err}
	}
	r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(body), rest))
	return body
}

type failedReader struct{ err error }

func (f failedReader) Read([]byte) (int, error) { return 0, f.err }

// maxAuditText is how many bytes of a value or an error message are recorded.
const maxAuditText = 1024

// auditDetails returns the parameters of a command, without secrets.
func auditDetails(query url.Values, body []byte) map[string]any {
	details := make(map[string]any)
	for name, values := range query {
		addDetail(details, name, strings.Join(values, ","))
	}
	var members map[string]any
	if json.Unmarshal(body, &members) == nil {
		for name, value := range members {
			addDetail(details, name, value)
		}
	}
	return details
}

// addDetail adds a parameter. It skips names with unusual characters, because encoding/json folds some of these to
// ASCII letters, so they could disguise a secret.
func addDetail(details map[string]any, name string, value any) {
	plain := func(r rune) bool {
		return (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') || r == '_' || r == '-'
	}
	if name == "" || len(name) > 64 || strings.ContainsFunc(name, func(r rune) bool { return !plain(r) }) {
		return
	}
	for _, word := range [...]string{"secret", "password", "token", "credential", "key"} {
		if strings.Contains(strings.ToLower(name), word) {
			value = Secret(nil).String()
		}
	}
	switch v := value.(type) {
	case nil, bool, float64:
		details[name] = v
	case string:
		details[name] = clipText(v)
	case []any:
		if text, err := json.Marshal(v); err == nil && !bytes.ContainsRune(text, '{') {
			details[name] = clipText(string(text))
		}
	}
}

func clipText(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxAuditText)], "")
}

// auditedResponse remembers the status and the error message of a response.
type auditedResponse struct {
	http.ResponseWriter
	status int
	body   []byte // the first bytes of an error
}

// Unwrap is for http.ResponseController.
func (a *auditedResponse) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (a *auditedResponse) WriteHeader(status int) {
	if a.status == 0 {
		a.status = status
	}
	a.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (a *auditedResponse) Write(b []byte) (int, error) {
	if a.status == 0 {
		a.status = http.StatusOK
	}
	const limit = 64 << 10 // the errors of a refused configuration
	if a.status >= http.StatusBadRequest && len(a.body) < limit {
		a.body = append(a.body, b...)
	}
	return a.ResponseWriter.Write(b)
}

// problem returns the error message, empty if there is none.
func (a *auditedResponse) problem() string {
	var p problem
	if json.Unmarshal(a.body, &p) != nil {
		return clipText(string(a.body))
	}
	return clipText(p.Error)
}

// record writes an entry to the log, regardless of the log level, and to the file.
func (s *Server) record(e auditEntry) {
	r := slog.NewRecord(e.Time, slog.LevelInfo, "admin command", 0)
	r.Add("order", e.Order)
	if details, err := json.Marshal(e.Details); err == nil && len(e.Details) > 0 {
		r.Add("details", string(details))
	}
	r.Add("user", e.User, "role", e.Role, "login", e.Login, "from", e.From, "status", e.Status)
	if e.Error != "" {
		r.Add("error", e.Error)
	}
	_ = s.o.Log.Handler().Handle(context.Background(), r)
	if path := s.access.Load().AuditLog; path != "" {
		if err := appendAudit(path, e); err != nil {
			s.o.Log.Error("cannot write audit log", "error", err)
		}
	}
}

// appendAudit opens the file for each entry, so that logrotate may rename it at any time. Commands are rare.
func appendAudit(path string, e auditEntry) error {
	line, err := json.Marshal(e)
	if err != nil {
		return err
	}
	f, err := openAuditLog(path)
	if err != nil {
		return err
	}
	_, err = f.Write(append(line, '\n'))
	closed := f.Close()
	if err == nil {
		err = closed
	}
	return err
}

// testAuditLog returns an error if the file is not writable. It ignores an empty path.
func testAuditLog(path string) error {
	if path == "" {
		return nil
	}
	f, err := openAuditLog(path)
	if err != nil {
		return err
	}
	return f.Close()
}

// openAuditLog does not block on a named pipe without a reader.
func openAuditLog(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_NONBLOCK, 0o640)
}
