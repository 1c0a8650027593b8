package admin

import (
	"fmt"
	"net/http"
	"runtime/debug"
)

// contain logs the panic of a handler as an error, and responds with status 500 if the response has not begun.
func (s *Server) contain(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := &trackedResponse{ResponseWriter: w}
		defer func() {
			cause := recover()
			if cause == nil {
				return
			}
			s.o.Log.Error("panic in an admin request; please report this bug", "method", r.Method, "path", r.URL.Path,
				"panic", fmt.Sprint(cause), "stack", string(debug.Stack()))
			if response.begun {
				panic(http.ErrAbortHandler) // closes the connection, so that the response cannot appear complete
			}
			w.Header().Del("Content-Encoding")
			replyError(w, http.StatusInternalServerError, "internal error; see weir's log")
		}()
		next.ServeHTTP(response, r)
	})
}

// trackedResponse records whether a response has begun.
type trackedResponse struct {
	http.ResponseWriter
	begun bool
}

// Unwrap is for http.ResponseController.
func (t *trackedResponse) Unwrap() http.ResponseWriter { return t.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (t *trackedResponse) WriteHeader(status int) {
	t.begun = true
	t.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (t *trackedResponse) Write(b []byte) (int, error) {
	t.begun = true
	return t.ResponseWriter.Write(b)
}
