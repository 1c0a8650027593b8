package dns

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"sync"

	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/internal/file/textfile"
)

// acmeDNS uses an acme-dns server, which hosts only challenge records. Each domain delegates to it with a CNAME.
type acmeDNS struct {
	net  Network
	base string // URL of the API
	file string // stores the accounts by domain, in the same format as Traefik
}

// acmeDNSAccount holds the credentials for one subdomain on an acme-dns server.
type acmeDNSAccount struct {
	FullDomain string `json:"fulldomain"`
	SubDomain  string `json:"subdomain"`
	Username   string `json:"username"`
	Password   string `json:"password"`
	ServerURL  string `json:"server_url,omitempty"`
}

func openACMEDNS(env environment, c *dnsClient) (txtProvider, error) {
	values, err := env.require("ACME_DNS_API_BASE", "ACME_DNS_STORAGE_PATH")
	if err != nil {
		return nil, err
	}
	return &acmeDNS{c.net, strings.TrimSuffix(values[0], "/"), values[1]}, nil
}

// acmeDNSFileMu guards the accounts file, because concurrent orders each have their own provider.
var acmeDNSFileMu sync.Mutex

func (p *acmeDNS) accounts() (map[string]acmeDNSAccount, error) {
	all := make(map[string]acmeDNSAccount)
	data, err := os.ReadFile(p.file)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(data) == 0 {
		return all, nil
	}
	if err != nil {
		return nil, err
	}
	return all, json.Unmarshal(textfile.Decode(data), &all)
}

// account returns a domain's account. If there is none, it calls register and fails.
func (p *acmeDNS) account(ctx context.Context, domain string) (acmeDNSAccount, error) {
	acmeDNSFileMu.Lock()
	defer acmeDNSFileMu.Unlock()
	all, err := p.accounts()
	if err != nil {
		return acmeDNSAccount{}, err
	}
	if a, ok := all[domain]; ok {
		return a, nil
	}
	return acmeDNSAccount{}, p.register(ctx, domain, all)
}

func (p *acmeDNS) add(ctx context.Context, r txtRecord) error {
	a, err := p.account(ctx, r.domain)
	if err != nil {
		return err
	}
	header := http.Header{"X-Api-User": {a.Username}, "X-Api-Key": {a.Password}}
	body := map[string]string{"subdomain": a.SubDomain, "txt": r.value}
	return p.net.requestJSON(ctx, http.MethodPost, p.base+"/update", header, body, nil)
}

// remove does nothing, because the server keeps only the last two records.
func (p *acmeDNS) remove(context.Context, txtRecord) error { return nil }

// register creates an account for a domain. It always returns an error, which asks the operator to create the CNAME.
func (p *acmeDNS) register(ctx context.Context, domain string, all map[string]acmeDNSAccount) error {
	var a acmeDNSAccount
	if err := p.net.requestJSON(ctx, http.MethodPost, p.base+"/register", http.Header{}, struct{}{}, &a); err != nil {
		return err
	}
	a.ServerURL = p.base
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
