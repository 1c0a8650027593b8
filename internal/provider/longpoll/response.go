package longpoll

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// response records what checkingTransport has seen of a response. It travels in the context of the request, so that
// the same checks apply when another library sends the request.
type response struct {
	path          string
	allowNoLeader bool
	text          *Text // receives the body, unless it is nil

	index    string
	filtered bool              // ACLs have removed some results
	body     *io.LimitedReader // nil unless the status and the headers were accepted
}

// Text is a target for decoding that receives the body of a response as it is, without any check of its syntax.
type Text string

type responseKey struct{}

// checkingTransport turns unusable responses into errors, and limits the size of the others.
type checkingTransport struct{ next http.RoundTripper }

func (t checkingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(req)
	r, ok := req.Context().Value(responseKey{}).(*response)
	if err != nil || !ok {
		return resp, err
	}
	if err := r.checkHeaders(resp); err != nil {
		_ = resp.Body.Close()
		return nil, err
	}
	r.body = &io.LimitedReader{R: resp.Body, N: maxResponse}
	if r.text != nil {
		defer resp.Body.Close()
		body, err := io.ReadAll(r.body)
		if err != nil {
			return nil, err
		}
		*r.text, resp.Body = Text(body), io.NopCloser(strings.NewReader("null")) // decoding null changes nothing
		return resp, nil
	}
	resp.Body = struct {
		io.Reader
		io.Closer
	}{r.body, resp.Body}
	return resp, nil
}

func (r *response) checkHeaders(resp *http.Response) error {
	r.index = cmp.Or(resp.Header.Get("X-Consul-Index"), resp.Header.Get("X-Nomad-Index"))
	r.filtered = resp.Header.Get("X-Consul-Results-Filtered-By-ACLs") == "true"
	leader := cmp.Or(resp.Header.Get("X-Consul-KnownLeader"), resp.Header.Get("X-Nomad-KnownLeader"))
	switch {
	case resp.StatusCode == http.StatusNotFound && r.index != "" && r.filtered:
		return ErrFiltered
	case resp.StatusCode == http.StatusNotFound && r.index != "":
		return ErrNotFound
	case resp.StatusCode != http.StatusOK:
		reason, _ := io.ReadAll(io.LimitReader(resp.Body, maxReason))
		return &StatusError{resp.StatusCode, r.path, strings.TrimSpace(string(reason))}
	case leader == "false" && !r.allowNoLeader:
		return errors.New("the servers have no leader, so their answer may be old")
	}
	return nil
}

// checkBody returns the outcome of a request, given the error from decoding its body.
func (r *response) checkBody(err error) error {
	switch {
	case r.body.N == 0:
		return fmt.Errorf("the answer to %s has more than %d MiB", r.path, maxResponse>>20)
	case err != nil && r.index == "":
		return fmt.Errorf("the answer to %s is not valid, and comes from neither Consul nor Nomad: %w", r.path, err)
	case err != nil:
		return fmt.Errorf("the answer to %s is not valid: %w", r.path, err)
	case r.filtered && maxResponse-r.body.N <= maxEmptySize:
		return ErrFiltered
	}
	return nil
}
