package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
)

const (
	remotePath = "/api/v1/remote"
	// maxView is the maximum size of a View's body. It must fit into a message between nodes.
	maxView = 4 << 20
)

// View is a node's response to a query of the admin API. It is a protocol between releases.
type View struct {
	Status int             `json:"status"`
	Body   json.RawMessage `json:"body"`
}

// remote responds as another node would respond to a query.
func (s *Server) remote(w http.ResponseWriter, r *http.Request) {
	node, target := r.URL.Query().Get("node"), r.URL.Query().Get("path")
	if s.o.ViewOf == nil {
		replyError(w, http.StatusNotImplemented, "asking other nodes is not available")
		return
	}
	view, err := s.o.ViewOf(r.Context(), node, target)
	if err != nil {
		replyError(w, statusOf(err), err.Error())
		return
	}
	replyJSON(w, view.Status, view.Body)
}

// ServeView responds to another node's query for a path with its parameters. It serves only what a reader may see.
func (s *Server) ServeView(ctx context.Context, target string) View {
	w := &viewWriter{header: http.Header{}, view: View{Status: http.StatusOK}}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	routes := slices.DeleteFunc(s.routes(), func(route route) bool {
		return err != nil || route.path != r.URL.Path || !route.isView()
	})
	if len(routes) == 0 {
		return refusedView(http.StatusNotFound, "this path is not served to other nodes")
	}
	s.contain(routes[0].handle).ServeHTTP(w, r)
	if w.overflowed {
		return refusedView(http.StatusUnprocessableEntity, "the response is too large: run the command on that node")
	}
	return w.view
}

func (r route) isView() bool {
	excluded := []string{remotePath, "/api/v1/timeline", "/api/v1/whoami"}
	return r.method == http.MethodGet && r.right == rightRead && strings.HasPrefix(r.path, "/api/v1/") &&
		!slices.Contains(excluded, r.path)
}

func refusedView(status int, text string) View {
	body, _ := json.Marshal(problem{text}) // cannot fail for a string
	return View{status, body}
}

// viewWriter is an http.ResponseWriter that fills a View.
type viewWriter struct {
	header     http.Header
	view       View
	overflowed bool
}

func (w *viewWriter) Header() http.Header { return w.header }

func (w *viewWriter) WriteHeader(status int) { w.view.Status = status }

func (w *viewWriter) Write(b []byte) (int, error) {
	if len(w.view.Body)+len(b) > maxView {
		w.overflowed = true
		return 0, http.ErrContentLength
	}
	w.view.Body = append(w.view.Body, b...)
	return len(b), nil
}
