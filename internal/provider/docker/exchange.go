package docker

import (
	"context"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
)

// maxResponse limits each response and each event. A list of 10,000 containers with many labels has 50 MB.
const maxResponse = 256 << 20

var errTooLarge = errors.New("it is larger than 256 MiB")

// exchange gives access to the HTTP request and response behind one call of Docker's client library.
//
// The library has no size limit, and fails a whole list on one value that it cannot parse, even in an unused field.
// Real daemons send such values, such as a gateway address with a prefix length, so weir decodes lists itself.
type exchange struct {
	unversioned bool // remove the API version from the path
	keepBody    bool // the caller reads and closes the body of a successful response; the library gets null

	path   string
	err    error // why there is no response
	status int   // 0 if there is no response
	header http.Header
	body   *limitedBody
}

type exchangeKey struct{}

// attach returns a context whose requests are recorded in x.
func (x *exchange) attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, exchangeKey{}, x)
}

var versionPrefix = regexp.MustCompile(`^/v\d+\.\d+/`)

// interceptor is an http.RoundTripper that applies and fills in the exchange attached to each request.
type interceptor struct{ next http.RoundTripper }

func (t interceptor) RoundTrip(req *http.Request) (*http.Response, error) {
	x, ok := req.Context().Value(exchangeKey{}).(*exchange)
	if !ok {
		x = new(exchange)
	}
	if x.unversioned {
		req = req.Clone(req.Context())
		req.URL.Path = versionPrefix.ReplaceAllString(req.URL.Path, "/")
	}
	resp, err := t.next.RoundTrip(req)
	x.path, x.err, x.status = req.URL.Path, err, 0
	if err != nil {
		return nil, err
	}
	x.status, x.header, x.body = resp.StatusCode, resp.Header, &limitedBody{ReadCloser: resp.Body, limit: maxResponse}
	resp.Body = x.body
	if x.keepBody && x.status == http.StatusOK {
		resp.Body = io.NopCloser(strings.NewReader("null"))
	}
	return resp, nil
}

// limitedBody is a response body that fails with errTooLarge once limit bytes have been read since the last reset.
type limitedBody struct {
	io.ReadCloser
	limit int64
	count atomic.Int64
}

func (b *limitedBody) Read(p []byte) (int, error) {
	left := b.limit - b.count.Load()
	if left <= 0 {
		return 0, errTooLarge
	}
	n, err := b.ReadCloser.Read(p[:min(int64(len(p)), left)])
	b.count.Add(int64(n))
	return n, err
}

func (b *limitedBody) reset() { b.count.Store(0) }
