package httpclient

import (
	"fmt"
	"net/http"
	"net/url"
)

// RefuseRedirects makes a transport fail the requests that follow a redirect to another origin, and for which applies
// returns true. It is for libraries that create their own http.Client, whose CheckRedirect cannot be set. The check is
// part of the transport's Proxy function, so the transport keeps its type, and its clones keep the check.
func RefuseRedirects(t *http.Transport, applies func(*http.Request) bool) {
	proxy := t.Proxy
	t.Proxy = func(r *http.Request) (*url.URL, error) {
		if r.Response != nil && r.Response.Request != nil && applies(r) {
			if from := r.Response.Request.URL; from.Scheme != r.URL.Scheme || from.Host != r.URL.Host {
				return nil, fmt.Errorf("refused a redirect from %s, because it would send credentials to another "+
					"server: configure the final URL", from.Host)
			}
		}
		if proxy == nil {
			return nil, nil
		}
		return proxy(r)
	}
}
