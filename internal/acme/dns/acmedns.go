//go:build !slim

package dns

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"

	"github.com/go-acme/lego/v5/challenge"
	"github.com/go-acme/lego/v5/challenge/dns01"
	"github.com/go-acme/lego/v5/providers/dns/acmedns"
	"github.com/nrdcg/goacmedns"

	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/internal/file/textfile"
)

// acmeDNS combines lego's client for acme-dns with weir's handling of the accounts file. lego's own provider can lose
// accounts: it overwrites a file that it cannot parse, and the accounts that concurrent orders have added.
type acmeDNS struct {
	client    *goacmedns.Client
	file      string   // stores the accounts by domain, in the same format as Traefik
	allowFrom []string // the networks that may use a new account; empty means all
}

func openACMEDNS(context.Context) (_ challenge.Provider, err error) {
	var env environment
	if env.get("ACME_DNS_STORAGE_PATH") == "" && env.get("ACME_DNS_STORAGE_BASE_URL") != "" {
		return acmedns.NewDNSProvider()
	}
	base := strings.TrimSuffix(env.require("ACME_DNS_API_BASE"), "/")
	p := &acmeDNS{file: env.require("ACME_DNS_STORAGE_PATH"), allowFrom: splitList(env.get("ACME_DNS_ALLOWLIST"))}
	p.client, err = goacmedns.NewClient(base, goacmedns.WithHTTPClient(newHTTPClient()))
	return p, errors.Join(env.err, err)
}

func (p *acmeDNS) Present(ctx context.Context, domain, _, keyAuth string) error {
	a, err := p.account(ctx, domain)
	if err != nil {
		return err
	}
	return p.client.UpdateTXTRecord(ctx, a, dns01.GetChallengeInfo(ctx, domain, keyAuth).Value)
}

// CleanUp does nothing, because the server keeps only the last two records.
func (p *acmeDNS) CleanUp(_ context.Context, _, _, _ string) error { return nil }

// acmeDNSFileMu guards the accounts file, because concurrent orders each have their own provider.
var acmeDNSFileMu sync.Mutex

func (p *acmeDNS) accounts() (map[string]goacmedns.Account, error) {
	all := make(map[string]goacmedns.Account)
	data, err := os.ReadFile(p.file)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && len(data) == 0) {
		return all, nil
	}
	if err != nil {
		return nil, err
	}
	return all, json.Unmarshal(textfile.Decode(data), &all)
}

// account returns a domain's account. If there is none, it calls register and fails.
func (p *acmeDNS) account(ctx context.Context, domain string) (goacmedns.Account, error) {
	acmeDNSFileMu.Lock()
	defer acmeDNSFileMu.Unlock()
	all, err := p.accounts()
	if err != nil {
		return goacmedns.Account{}, err
	}
	if a, ok := all[domain]; ok {
		return a, nil
	}
	return goacmedns.Account{}, p.register(ctx, domain, all)
}

// register creates an account for a domain. It always returns an error, which asks the operator to create the CNAME.
func (p *acmeDNS) register(ctx context.Context, domain string, all map[string]goacmedns.Account) error {
	a, err := p.client.RegisterAccount(ctx, p.allowFrom)
	if err != nil {
		return err
	}
	all[domain] = a
	data, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return err
	}
	if err := statefile.Write(p.file, append(data, '\n')); err != nil {
		return err
	}
	return fmt.Errorf("a new account was made; now set this record: _acme-challenge.%s. CNAME %s",
		domain, strings.TrimSuffix(a.FullDomain, ".")+".")
}
