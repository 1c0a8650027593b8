package docker

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"syscall"
)

// errEnded reports that the daemon, or a proxy in front of it, has closed the event stream.
var errEnded = errors.New("the daemon has closed the connection")

// statusError is a response with a status other than 200.
type statusError struct {
	status int
	text   string
}

func (e *statusError) Error() string { return e.text }

// statusOf returns the HTTP status behind err, or 0.
func statusOf(err error) int {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e.status
	}
	return 0
}

// refused reports whether err is how a socket proxy responds to a path that it does not allow.
func refused(err error) bool {
	switch statusOf(err) {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed,
		http.StatusNotImplemented:
		return true
	}
	return false
}

// decodeError is a successful response whose body cannot be decoded.
type decodeError struct {
	path string
	err  error
}

func (e *decodeError) Error() string {
	return fmt.Sprintf("cannot decode the response to GET %s: %v; check that the endpoint is a Docker API",
		e.path, e.err)
}

func (e *decodeError) Unwrap() error { return e.err }

// failure explains why an exchange has failed. err is the error from the library.
func (c *client) failure(x *exchange, err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("GET %s has timed out after %s; check the daemon, or raise httpClientTimeout",
			x.path, c.options.timeout())
	}
	if x.status == 0 {
		err = cmp.Or(x.err, err) // the library's error omits the cause
		return fmt.Errorf("cannot reach the daemon: %w; %s", err, c.connectionHint(err))
	}
	text := fmt.Sprintf("GET %s has returned %d %s", x.path, x.status, http.StatusText(x.status))
	if err != nil {
		if message, ok := strings.CutPrefix(err.Error(), "Error response from daemon: "); ok {
			text += fmt.Sprintf(": %.200s", strings.Join(strings.Fields(message), " "))
		}
	}
	switch {
	case c.pinned && c.wantedVersion(x, err) != "":
		text += "; change or unset DOCKER_API_VERSION"
	case strings.Contains(text, "not a swarm manager"):
		text = "the node is not a manager of a Swarm, and only managers know the services; set endpoint to the " +
			"daemon of a manager"
	case strings.Contains(text, "HTTPS"):
		text += "; " + tlsHint
	case x.status == http.StatusUnauthorized:
		text += "; check username and password"
	case x.status == http.StatusForbidden, x.status == http.StatusMethodNotAllowed:
		text += "; allow this request in the socket proxy"
	case x.status == http.StatusNotFound:
		text += "; check that the endpoint is a Docker API"
	}
	return &statusError{status: x.status, text: text}
}

const tlsHint = "if the daemon requires TLS, set tls, or DOCKER_CERT_PATH and DOCKER_TLS_VERIFY"

// connectionHint suggests what to do about a request that got no response.
func (c *client) connectionHint(err error) string {
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	_, plaintext := errors.AsType[tls.RecordHeaderError](err)
	closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) ||
		strings.Contains(err.Error(), "malformed HTTP")
	switch {
	case errors.Is(err, fs.ErrPermission):
		return "add weir's user to the group that owns the socket; in a container, set group_add (or --group-add) " +
			"to the ID that stat -c %g prints for the socket"
	case errors.Is(err, fs.ErrNotExist):
		return "check that it is running; in a container, mount its socket, as in " +
			"-v /var/run/docker.sock:/var/run/docker.sock"
	case unverified:
		return "check tls.ca, or ca.pem in DOCKER_CERT_PATH"
	case plaintext:
		return "if the daemon does not use TLS, remove tls, and unset DOCKER_CERT_PATH and DOCKER_TLS_VERIFY"
	case strings.Contains(err.Error(), "remote error: tls"):
		return "check the client certificate: tls.cert, or cert.pem in DOCKER_CERT_PATH"
	case closed && c.transport.TLSClientConfig == nil && !strings.HasPrefix(c.options.Endpoint, "unix:"):
		return tlsHint
	}
	return "check that it is running and that the endpoint is correct"
}
