package dns

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"time"
)

// execProvider runs a program that changes the records:
//
//	PROGRAM present|cleanup NAME VALUE
//	PROGRAM present|cleanup -- DOMAIN TOKEN ANSWER   with EXEC_MODE=RAW
type execProvider struct {
	program string
	raw     bool
}

func openExec(env environment, _ *dnsClient) (txtProvider, error) {
	values, err := env.require("EXEC_PATH")
	if err != nil {
		return nil, err
	}
	return execProvider{values[0], env("EXEC_MODE") == "RAW"}, nil
}

func (p execProvider) add(ctx context.Context, r txtRecord) error    { return p.run(ctx, "present", r) }
func (p execProvider) remove(ctx context.Context, r txtRecord) error { return p.run(ctx, "cleanup", r) }

func (p execProvider) run(ctx context.Context, verb string, r txtRecord) error {
	args := []string{verb, r.name, r.value}
	if p.raw {
		args = []string{verb, "--", r.domain, r.token, r.keyAuth}
	}
	cmd := exec.CommandContext(ctx, p.program, args...)
	cmd.WaitDelay = time.Second // a leftover child process may keep the output open
	out, err := cmd.CombinedOutput()
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		const maxOutput = 500 // bytes
		output := strings.TrimSpace(strings.ToValidUTF8(string(out[:min(len(out), maxOutput)]), ""))
		return fmt.Errorf("%s %s: %w: %s", p.program, verb, err, output)
	}
	return nil
}

// httpReq posts {"fqdn", "value"} to a webhook, or {"domain", "token", "keyAuth"} if HTTPREQ_MODE is RAW.
type httpReq struct {
	net            Network
	endpoint       string
	raw            bool
	user, password string
}

func openHTTPReq(env environment, c *dnsClient) (txtProvider, error) {
	values, err := env.require("HTTPREQ_ENDPOINT")
	if err != nil {
		return nil, err
	}
	p := &httpReq{net: c.net, endpoint: strings.TrimSuffix(values[0], "/"), raw: env("HTTPREQ_MODE") == "RAW"}
	login, err := env.getAll("HTTPREQ_USERNAME", "HTTPREQ_PASSWORD")
	p.user, p.password = login[0], login[1]
	return p, err
}

func (p *httpReq) add(ctx context.Context, r txtRecord) error    { return p.post(ctx, "/present", r) }
func (p *httpReq) remove(ctx context.Context, r txtRecord) error { return p.post(ctx, "/cleanup", r) }

func (p *httpReq) post(ctx context.Context, path string, r txtRecord) error {
	body := map[string]string{"fqdn": r.name, "value": r.value}
	if p.raw {
		body = map[string]string{"domain": r.domain, "token": r.token, "keyAuth": r.keyAuth}
	}
	header := make(http.Header)
	if p.user != "" || p.password != "" {
		auth := &http.Request{Header: header}
		auth.SetBasicAuth(p.user, p.password)
	}
	return p.net.requestJSON(ctx, http.MethodPost, p.endpoint+path, header, body, nil)
}
