package config

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// HTTPServer is one server of an HTTP service.
type HTTPServer struct {
	URL            string `yaml:"url" need:"true" secret:"url" provider:"address" doc:"URL of the server. The scheme is http, https, or h2c for HTTP/2 without TLS, and the default port is 80 or 443. A host name adds one server for each of its addresses. For a Unix socket, use unix:// and the socket's path."`
	Weight         int    `yaml:"weight" min:"0" max:"65535" provider:"yes" doc:"Relative weight of the server. With 0, the server keeps its open connections but gets no new ones."`
	PreservePath   bool   `yaml:"preservePath" provider:"yes" doc:"Prepends the URL's path to the path of every request."`
	Priority       int    `yaml:"priority" min:"0" max:"65535" provider:"yes" doc:"Rank for failover. Servers with a higher number are used only if no server with a lower number is usable."`
	MaxConnections int    `yaml:"maxConnections" min:"0" provider:"yes" doc:"Maximum number of concurrent requests to this server. Additional requests wait in the queue. 0 means no limit."`
	CheckPort      int    `yaml:"checkPort" min:"1" max:"65535" provider:"yes" doc:"Port for this server's health checks. Default: healthCheck.port, or else the URL's port."`
	Name           string `yaml:"name" json:",omitzero" secret:"no" provider:"yes" doc:"Name of the server in commands, tables and the dashboard. Default: its host name, if it has one."`
	Zone           string `yaml:"zone" json:",omitzero" secret:"no" provider:"yes" doc:"Zone of the server, for preferZone. Default: the entry of zones whose networks have its address."`
}

func (s *HTTPServer) setDefaults() { s.Weight = 1 }

// Socket returns the path of the Unix socket in the URL, or "".
func (s *HTTPServer) Socket() string {
	u, _ := parseServerURL(s.URL)
	return u.socket
}

// AddrPort returns the scheme (http, https or h2c) and the address of the URL. In a
// loaded Config they are valid, except that the address is zero for Unix sockets and
// host names.
func (s *HTTPServer) AddrPort() (scheme string, addr netip.AddrPort) {
	u, wrong := parseServerURL(s.URL)
	if wrong != nil {
		return "", netip.AddrPort{}
	}
	return u.scheme, u.addr
}

// HostPort returns the host name and port of the URL. name is empty if the URL has an
// address.
func (s *HTTPServer) HostPort() (name string, port uint16) {
	u, _ := parseServerURL(s.URL)
	return u.name, u.port
}

// BasePath returns the escaped path to put in front of the path of every request. It
// is empty, or starts with / and does not end with one.
func (s *HTTPServer) BasePath() string {
	u, wrong := parseServerURL(s.URL)
	if wrong != nil || !s.PreservePath {
		return ""
	}
	return u.path
}

// serverURL is the parsed URL of a server.
type serverURL struct {
	location
	scheme string      // http, https or h2c
	path   string      // escaped, without a / at its end
	socket string      // path of a Unix socket, whose scheme is unix
	unsent *valueError // what is wrong with a part that no request has, or nil
}

// where returns the location, which is unique among the servers of a service.
func (u *serverURL) where() string {
	if u.socket != "" {
		return "unix:" + u.socket
	}
	return u.location.String()
}

// serverURLForm is how a server's URL is written.
const serverURLForm = `write it like "http://10.0.0.9:8080"`

// parseServerURL parses the URL of a server. Error messages do not repeat user
// information in it.
func parseServerURL(written string) (serverURL, *valueError) {
	if scheme, host, port, ok := splitSimpleURL(written); ok {
		if at, wrong := locationOf(host, port, serverURLForm); wrong == nil {
			return serverURL{scheme: scheme, location: at}, nil
		}
	}
	return parseAnyServerURL(written)
}

// splitSimpleURL splits a URL of the usual form, scheme://host:port, at a fraction of the cost of url.Parse. Any other
// URL is rejected here or by locationOf.
func splitSimpleURL(written string) (scheme, host, port string, ok bool) {
	scheme, rest, _ := strings.Cut(written, "://")
	host, port, ok = strings.Cut(rest, ":")
	return scheme, host, port, ok && (scheme == "http" || scheme == "https" || scheme == "h2c")
}

func parseAnyServerURL(written string) (serverURL, *valueError) {
	u, err := url.Parse(written)
	if err != nil {
		return serverURL{}, &valueError{withoutUser(written) + " is not the URL of a server", serverURLForm}
	}
	switch {
	case u.Scheme == "unix":
		return socketURL(u)
	case (u.Scheme != "http" && u.Scheme != "https" && u.Scheme != "h2c") || u.Hostname() == "":
		return serverURL{}, &valueError{fmt.Sprintf("%q is not the URL of a server", abbreviated(u.Redacted())), serverURLForm}
	}
	port := u.Port()
	if port == "" {
		port = map[string]string{"http": "80", "h2c": "80", "https": "443"}[u.Scheme]
	}
	at, wrong := locationOf(u.Hostname(), port, serverURLForm)
	if wrong != nil {
		return serverURL{}, wrong
	}
	path := strings.TrimRight(u.EscapedPath(), "/")
	if slices.ContainsFunc(strings.Split(u.Path, "/"), func(part string) bool { return part == "." || part == ".." }) {
		return serverURL{}, &valueError{fmt.Sprintf("the path %q has . or .. in it", abbreviated(path)), "write the path without them"}
	}
	return serverURL{scheme: u.Scheme, location: at, path: path, unsent: unsentPart(u)}, nil
}

// unsentPart describes a part of a server's URL that no request has, if there is one.
func unsentPart(u *url.URL) *valueError {
	switch {
	case u.User != nil:
		return &valueError{"the user in the URL is not sent", "remove the part before the @; the middleware headers can set Authorization"}
	case u.RawQuery != "" || u.ForceQuery || u.Fragment != "":
		return &valueError{"the query or fragment in the URL is not sent", "remove what follows the path"}
	}
	return nil
}

// withoutUnsent returns the URL of a server without the parts that no request has. The
// user may be a secret, and others see the URL.
func withoutUnsent(written string) string {
	u, err := url.Parse(written)
	if err != nil {
		return written
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path, RawPath: u.RawPath}).String()
}

// withoutUser quotes text that is not a valid URL, unless it may contain user
// information.
func withoutUser(written string) string {
	if strings.Contains(written, "@") {
		return "the value"
	}
	return strconv.Quote(abbreviated(written))
}

// longestSocket is the maximum length of a Unix socket path, without the final zero byte (unix(7)).
const longestSocket = 107

// socketURL parses the URL of a Unix socket.
func socketURL(u *url.URL) (serverURL, *valueError) {
	const form = `write it like "unix:///run/app.sock"`
	switch {
	case u.Host != "" || u.User != nil || u.RawQuery != "" || u.ForceQuery || u.Fragment != "" || !strings.HasPrefix(u.Path, "/") || u.Path == "/":
		return serverURL{}, &valueError{"not the URL of a Unix socket", form}
	case len(u.Path) > longestSocket:
		return serverURL{}, &valueError{fmt.Sprintf("the path of a Unix socket has at most %d bytes", longestSocket), form}
	case strings.ContainsRune(u.Path, 0):
		return serverURL{}, &valueError{"the path of a Unix socket must not contain a zero byte", form}
	}
	return serverURL{scheme: "unix", socket: u.Path}, nil
}
