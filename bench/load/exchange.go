package load

import "fmt"

// Exchange describes one request and its answer, for client and server.
type Exchange struct {
	Request int // bytes of the request
	Answer  int // bytes of the answer
	// Close makes the server close the connection after its answer, so that the client opens a new one for the next
	// exchange. The server closes first, as in HTTP/1.0, so that neither side of the balancer runs out of ports.
	Close bool
	// HTTP uses HTTP/1.1: Request and Answer are the body lengths, and a Request of 0 is a GET. With Close the client sends
	// Connection: close; the server closes only connections on which it receives that.
	HTTP bool
	// Proxy makes the client start each connection with a PROXY header of version 2. The server expects one, of either
	// version, that names the same client. It requires Close and small requests.
	Proxy bool
}

// check returns an error if the exchange is invalid.
func (e Exchange) check() error {
	if e.Answer <= 0 || e.Request < 0 || (e.Request == 0 && !e.HTTP) {
		return fmt.Errorf("an exchange of %d and %d bytes", e.Request, e.Answer)
	}
	if e.Proxy && (!e.Close || e.Request > small/4) {
		return fmt.Errorf("PROXY headers in connections for more than one request of %d bytes", e.Request)
	}
	return nil
}

// small is the maximum size in bytes of answers that are compared and of HTTP heads. Longer answers are counted and
// discarded.
const small = 4 << 10

// chunk is the maximum size in bytes of one write and of one discarding read.
const chunk = 1 << 20

// pattern returns n bytes of content, at most a chunk, to be repeated.
func pattern(n int) []byte {
	b := make([]byte, min(n, chunk))
	for i := range b {
		b[i] = byte('a' + i%26)
	}
	return b
}
