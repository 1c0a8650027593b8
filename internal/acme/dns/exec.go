package dns

import (
	"bytes"
	"context"
	"errors"
	"fmt"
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
	need, err := env.need("EXEC_PATH")
	if err != nil {
		return nil, err
	}
	return execProvider{need[0], env("EXEC_MODE") == "RAW"}, nil
}

func (p execProvider) add(ctx context.Context, r txtRecord) error    { return p.run(ctx, "present", r) }
func (p execProvider) remove(ctx context.Context, r txtRecord) error { return p.run(ctx, "cleanup", r) }

func (p execProvider) run(ctx context.Context, verb string, r txtRecord) error {
	args := []string{verb, r.name, r.value}
	if p.raw {
		args = []string{verb, "--", r.domain, r.token, r.answer}
	}
	cmd := exec.CommandContext(ctx, p.program, args...)
	cmd.WaitDelay = time.Second // a process that it leaves behind may hold its output
	out, err := cmd.CombinedOutput()
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		const most = 500 // bytes of what it says
		return fmt.Errorf("%s %s: %w: %s", p.program, verb, err, strings.TrimSpace(string(bytes.ToValidUTF8(out[:min(len(out), most)], nil))))
	}
	return nil
}
