package config

import (
	"fmt"
	"net"
	"strconv"
	"strings"
)

func (t *Tracing) check(c *checker) {
	if t == nil {
		return
	}
	checkCapturedHeaders(c, "tracing.capturedRequestHeaders", t.CapturedRequestHeaders)
	checkCapturedHeaders(c, "tracing.capturedResponseHeaders", t.CapturedResponseHeaders)
	for _, key := range sortedKeys(t.ResourceAttributes) {
		if key == "service.name" {
			c.fail("tracing.resourceAttributes."+key, "duplicates serviceName", "use serviceName")
		}
	}
	o := t.OTLP
	if o == nil {
		return
	}
	c.oneOf("tracing.otlp", o, "only one collector is supported; it can forward spans")
	if h := o.HTTP; h != nil {
		c.webURL("tracing.otlp.http.endpoint", h.Endpoint)
		checkSentHeaders(c, "tracing.otlp.http.headers", h.Headers)
		if h.TLS != nil {
			c.clientTLS("tracing.otlp.http.tls", h.TLS.CA, h.TLS.Cert, h.TLS.Key)
			if strings.HasPrefix(h.Endpoint, "http://") {
				c.fail("tracing.otlp.http.tls", "the endpoint is not https", "write https:// or remove tls")
			}
		}
	}
	if g := o.GRPC; g != nil {
		c.hostPort("tracing.otlp.grpc.endpoint", g.Endpoint)
		checkSentHeaders(c, "tracing.otlp.grpc.headers", g.Headers)
		if g.TLS != nil {
			c.clientTLS("tracing.otlp.grpc.tls", g.TLS.CA, g.TLS.Cert, g.TLS.Key)
			if g.Insecure {
				c.fail("tracing.otlp.grpc.tls", "has no effect with insecure: true", "remove one of them")
			}
		}
	}
}

// checkCapturedHeaders checks names of headers recorded in spans.
func checkCapturedHeaders(c *checker, at string, names []string) {
	for i, name := range names {
		if !isToken(name) && name != "" {
			c.failf(fmt.Sprintf("%s[%d]", at, i), "%q is not a header name", abbreviated(name))
		}
	}
}

// checkSentHeaders checks headers that are sent to a trace collector.
func checkSentHeaders(c *checker, at string, headers map[string]string) {
	for _, name := range sortedKeys(headers) {
		switch {
		case !isToken(name):
			c.failf(at+"."+name, "%q is not a header name", abbreviated(name))
		case strings.ContainsFunc(headers[name], func(r rune) bool { return r < ' ' || r == 0x7f }):
			c.fail(at+"."+name, "the value has a control character", "")
		}
	}
}

// hostPort checks an address of the form host:port.
func (c *checker) hostPort(at, s string) {
	host, port, err := net.SplitHostPort(s)
	n, bad := strconv.ParseUint(port, 10, 16)
	if err != nil || bad != nil || n == 0 || host == "" || strings.ContainsFunc(s, notVisible) || strings.ContainsAny(s, "/?#@") {
		c.fail(at, fmt.Sprintf("%q is not host:port", abbreviated(s)), `write it like "collector.example.com:4317", without a scheme`)
	}
}

// clientTLS checks the TLS files for connections that weir opens by itself.
func (c *checker) clientTLS(at, ca, cert, key string) {
	c.fileOrPEM(at+".ca", ca)
	c.fileOrPEM(at+".cert", cert)
	c.fileOrPEM(at+".key", key)
	checkInlineAuthority(c, at+".ca", ca)
	checkInlineKeyPair(c, keyPair{at, cert, key})
	if (cert == "") != (key == "") {
		c.fail(at, "cert and key go together", "")
	}
}
