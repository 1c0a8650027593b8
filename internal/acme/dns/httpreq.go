package dns

import (
	"context"
	"net/http"
	"strings"
)

// httpReq posts to a server that changes the records: {"fqdn", "value"}, or {"domain", "token", "keyAuth"} with HTTPREQ_MODE=RAW.
type httpReq struct {
	net            Network
	endpoint       string
	raw            bool
	user, password string
}

func openHTTPReq(env environment, c *dnsClient) (txtProvider, error) {
	need, err := env.need("HTTPREQ_ENDPOINT")
	if err != nil {
		return nil, err
	}
	p := &httpReq{net: c.net, endpoint: strings.TrimSuffix(need[0], "/"), raw: env("HTTPREQ_MODE") == "RAW"}
	login, err := env.getAll("HTTPREQ_USERNAME", "HTTPREQ_PASSWORD")
	p.user, p.password = login[0], login[1]
	return p, err
}

func (p *httpReq) add(ctx context.Context, r txtRecord) error    { return p.post(ctx, "/present", r) }
func (p *httpReq) remove(ctx context.Context, r txtRecord) error { return p.post(ctx, "/cleanup", r) }

func (p *httpReq) post(ctx context.Context, path string, r txtRecord) error {
	send := map[string]string{"fqdn": r.name, "value": r.value}
	if p.raw {
		send = map[string]string{"domain": r.domain, "token": r.token, "keyAuth": r.answer}
	}
	header := make(http.Header)
	if p.user != "" || p.password != "" {
		auth := &http.Request{Header: header}
		auth.SetBasicAuth(p.user, p.password)
	}
	return p.net.requestJSON(ctx, http.MethodPost, p.endpoint+path, header, send, nil)
}
