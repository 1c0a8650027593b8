package admin

import (
	"bytes"
	"net/http"
	"net/url"
	"regexp"
	"slices"
)

// requestLists are the routes that show the paths of requests. A path can be a secret, as in /reset/TOKEN.
var requestLists = []string{"/api/v1/errors", "/api/v1/connections", "/api/v1/connections/nodes"}

// listsRequests reports whether a query asks this node or another node for one of requestLists.
func listsRequests(r *http.Request) bool {
	if r.URL.Path != remotePath {
		return slices.Contains(requestLists, r.URL.Path)
	}
	target, err := url.Parse(r.URL.Query().Get("path"))
	return err != nil || slices.Contains(requestLists, target.Path)
}

// hidePaths removes the paths of requests from the responses to users who may not see them. It edits the JSON text,
// because that also covers access log records and the responses of other nodes, whatever their release.
func hidePaths(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !userOf(r).hidesPaths || !listsRequests(r) {
			next.ServeHTTP(w, r)
			return
		}
		held := &heldBody{ResponseWriter: w}
		next.ServeHTTP(held, r)
		_, _ = w.Write(withoutPaths(held.body.Bytes())) // fails only if the client has disconnected
	})
}

// heldBody keeps the body of a response instead of sending it.
type heldBody struct {
	http.ResponseWriter
	body bytes.Buffer
}

func (w *heldBody) Write(b []byte) (int, error) { return w.body.Write(b) }

var (
	// pathMember and causeMember match members of a JSON object. They cannot match within a string, where quotes are
	// escaped.
	pathMember  = regexp.MustCompile(`("(?:path|RequestPath)":\s*")(?:\\.|[^"\\])+`)
	causeMember = regexp.MustCompile(`"(?:cause|Cause|Detail)":\s*"(?:\\.|[^"\\])+`)
	// quotedPath matches a path in an error's text, alone or in a URL. Its group is the text before the path.
	quotedPath = regexp.MustCompile(`(://[^/?\s\\]*|[\s"'(=])[/?](?:\\[^"]|[^\s\\])*`)
)

// withoutPaths returns a JSON list of failures or connections with a placeholder for each path.
func withoutPaths(text []byte) []byte {
	placeholder := []byte("${1}/(hidden)")
	return causeMember.ReplaceAllFunc(pathMember.ReplaceAll(text, placeholder), func(cause []byte) []byte {
		return quotedPath.ReplaceAll(cause, placeholder)
	})
}
