package dns

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/go-acme/lego/v5/challenge"
	"github.com/go-acme/lego/v5/challenge/dns01"
	legoexec "github.com/go-acme/lego/v5/providers/dns/exec"
	"github.com/go-acme/lego/v5/providers/dns/httpreq"
)

// execProvider runs a program that changes the records:
//
//	PROGRAM present|cleanup NAME VALUE
//	PROGRAM present|cleanup -- DOMAIN TOKEN ANSWER   with EXEC_MODE=RAW
//
// It has the settings of lego's provider, but starts the program itself. lego would omit the program's output from the
// error, and wait for every process that the program leaves running.
type execProvider struct {
	*legoexec.DNSProvider
	program string
	raw     bool
}

func openExec(context.Context) (challenge.Provider, error) {
	var env environment
	program := env.require("EXEC_PATH")
	p, err := legoexec.NewDNSProviderConfig(legoexec.NewDefaultConfig())
	return execProvider{p, program, os.Getenv("EXEC_MODE") == "RAW"}, errors.Join(env.err, err)
}

func (p execProvider) Present(ctx context.Context, domain, token, keyAuth string) error {
	return p.run(ctx, "present", domain, token, keyAuth)
}

func (p execProvider) CleanUp(ctx context.Context, domain, token, keyAuth string) error {
	return p.run(ctx, "cleanup", domain, token, keyAuth)
}

func (p execProvider) run(ctx context.Context, verb, domain, token, keyAuth string) error {
	args := []string{verb, "--", domain, token, keyAuth}
	if !p.raw {
		info := dns01.GetChallengeInfo(ctx, domain, keyAuth)
		args = []string{verb, info.EffectiveFQDN, info.Value}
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

func openHTTPReq(context.Context) (_ challenge.Provider, err error) {
	var env environment
	c := httpreq.NewDefaultConfig()
	if c.Endpoint, err = url.Parse(env.require("HTTPREQ_ENDPOINT")); err != nil {
		return nil, errors.New("HTTPREQ_ENDPOINT is not a URL") // err may contain a password
	}
	c.Mode, c.Username, c.Password = env.get("HTTPREQ_MODE"), env.get("HTTPREQ_USERNAME"), env.get("HTTPREQ_PASSWORD")
	if (c.Username == "") != (c.Password == "") { // lego would send neither
		c.Endpoint.User = url.UserPassword(c.Username, c.Password)
	}
	if env.err != nil {
		return nil, env.err
	}
	return httpreq.NewDNSProviderConfig(c)
}
