package dns

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/weirlb/weir/internal/file/textfile"
)

// google changes records in Google Cloud DNS.
type google struct {
	net     Network
	token   *tokenSource
	project func(ctx context.Context) (string, error)
	zone    string // zone ID; empty means that the zone is looked up by name
	private bool   // whether private zones are used too
	ttl     int
	pending pendingChanges
}

func openGoogle(env environment, c *dnsClient) (txtProvider, error) {
	p := &google{net: c.net, zone: env("GCE_ZONE_ID"), ttl: int(env.seconds("GCE_TTL", 2*time.Minute) / time.Second)}
	p.pending.interval = cmp.Or(c.pollInterval, 3*time.Second)
	p.private, _ = strconv.ParseBool(env("GCE_ALLOW_PRIVATE_ZONE"))
	creds, err := findGoogleCredentials(env)
	if err != nil {
		return nil, err
	}
	p.token = creds.tokenSource(env, c.net)
	p.project = func(ctx context.Context) (string, error) { return creds.project(ctx, env, c.net) }
	return recordSetProvider{p}, nil
}

func (p *google) format(value string) string { return `"` + value + `"` }

func (p *google) call(ctx context.Context, method, url string, in, out any) error {
	header, err := p.token.header(ctx)
	if err != nil {
		return err
	}
	return p.net.requestJSON(ctx, method, url, header, in, out)
}

type googleRecordSet struct {
	Name    string   `json:"name"`
	Type    string   `json:"type"`
	TTL     int      `json:"ttl"`
	Records []string `json:"rrdatas"`
}

func (p *google) getSet(ctx context.Context, name string) (recordSet, error) {
	project, err := p.project(ctx)
	if err != nil {
		return recordSet{}, err
	}
	zones := "https://dns.googleapis.com/dns/v1/projects/" + url.PathEscape(project) + "/managedZones"
	zone := p.zone
	if zone == "" {
		zone, err = findZoneID(name, func(name string) (string, error) { return p.findZone(ctx, zones, name) })
		if err != nil {
			return recordSet{}, err
		}
	}
	zones += "/" + url.PathEscape(zone)
	var current struct {
		Sets []json.RawMessage `json:"rrsets"`
	}
	query := url.Values{"name": {name}, "type": {"TXT"}}.Encode()
	if err := p.call(ctx, http.MethodGet, zones+"/rrsets?"+query, nil, &current); err != nil {
		return recordSet{}, err
	}
	var all recordSet
	for _, text := range current.Sets {
		var set googleRecordSet
		if err := json.Unmarshal(text, &set); err != nil {
			return recordSet{}, err
		}
		all.records = append(all.records, set.Records...)
	}
	all.replace = func(ctx context.Context, records []string) error {
		change := map[string]any{"deletions": current.Sets} // must match the existing sets exactly
		if len(records) > 0 {
			change["additions"] = []googleRecordSet{{name, "TXT", p.ttl, records}}
		}
		var created struct {
			ID string `json:"id"`
		}
		if err := p.call(ctx, http.MethodPost, zones+"/changes", change, &created); err != nil {
			return err
		}
		p.pending.urls = append(p.pending.urls, zones+"/changes/"+url.PathEscape(created.ID))
		return nil
	}
	return all, nil
}

// findZone returns the ID of a zone, or "" if there is none.
func (p *google) findZone(ctx context.Context, zones, name string) (string, error) {
	var list struct {
		Zones []struct {
			Name       string `json:"name"`
			Visibility string `json:"visibility"`
		} `json:"managedZones"`
	}
	address := zones + "?dnsName=" + url.QueryEscape(miekg.CanonicalName(name))
	if err := p.call(ctx, http.MethodGet, address, nil, &list); err != nil {
		return "", err
	}
	for _, z := range list.Zones {
		if z.Visibility != "private" || p.private {
			return z.Name, nil
		}
	}
	return "", nil
}

func (p *google) waitForChanges(ctx context.Context) error {
	return p.pending.wait(ctx, func(url string) (bool, error) {
		var change struct {
			Status string `json:"status"`
		}
		err := p.call(ctx, http.MethodGet, url, nil, &change)
		return change.Status == "done", err
	})
}

const (
	googleTokenURL   = "https://oauth2.googleapis.com/token"
	googleDNSScope   = "https://www.googleapis.com/auth/ndev.clouddns.readwrite"
	googleCloudScope = "https://www.googleapis.com/auth/cloud-platform" // needed for impersonation
)

// googleCredentials is the content of a credentials file.
type googleCredentials struct {
	Type    string `json:"type"` // service_account or authorized_user; empty means the machine's account
	Project string `json:"project_id"`

	Email    string `json:"client_email"`
	Key      string `json:"private_key"`
	KeyID    string `json:"private_key_id"`
	TokenURL string `json:"token_uri"`

	ClientID     string `json:"client_id"`
	ClientSecret string `json:"client_secret"`
	RefreshToken string `json:"refresh_token"`
	QuotaProject string `json:"quota_project_id"`
}

// findGoogleCredentials looks for credentials where Google's SDKs do.
func findGoogleCredentials(env environment) (a googleCredentials, err error) {
	text, err := env.get("GCE_SERVICE_ACCOUNT")
	if err != nil {
		return a, err
	}
	from := "GCE_SERVICE_ACCOUNT"
	if text == "" {
		file := env("GOOGLE_APPLICATION_CREDENTIALS")
		fallback := filepath.Join(env("HOME"), ".config", "gcloud", "application_default_credentials.json")
		data, err := textfile.Read(cmp.Or(file, fallback), textfile.MaxSize)
		if err != nil && file != "" {
			return a, fmt.Errorf("GOOGLE_APPLICATION_CREDENTIALS: %w", err)
		}
		text, from = string(data), "GOOGLE_APPLICATION_CREDENTIALS"
	}
	if text == "" {
		return a, nil
	}
	if err := json.Unmarshal([]byte(text), &a); err != nil {
		return a, fmt.Errorf("%s: %w", from, err)
	}
	if a.Type != "service_account" && a.Type != "authorized_user" {
		return a, fmt.Errorf("%s: credentials of the type %q are not supported, "+
			"only service_account and authorized_user", from, a.Type)
	}
	return a, nil
}

// project returns the project that owns the zones.
func (a googleCredentials) project(ctx context.Context, env environment, net Network) (string, error) {
	if name := cmp.Or(env("GCE_PROJECT"), a.Project, a.QuotaProject); name != "" {
		return name, nil
	}
	name, err := googleMetadata(ctx, env, net, "project/project-id")
	if err != nil {
		return "", fmt.Errorf("GCE_PROJECT is missing, and this machine has none: %w", err)
	}
	return string(name), nil
}

// tokenSource returns the source of access tokens, which may impersonate another service account.
func (a googleCredentials) tokenSource(env environment, net Network) *tokenSource {
	if token := env("GCE_ACCESS_TOKEN"); token != "" {
		return staticToken(token)
	}
	target := env("GCE_IMPERSONATE_SERVICE_ACCOUNT")
	source := new(tokenSource)
	if target == "" {
		source.fetch = func(ctx context.Context) (accessToken, error) { return a.token(ctx, env, net, googleDNSScope) }
		return source
	}
	source.fetch = func(ctx context.Context) (accessToken, error) { return a.token(ctx, env, net, googleCloudScope) }
	return &tokenSource{fetch: func(ctx context.Context) (accessToken, error) {
		header, err := source.header(ctx)
		if err != nil {
			return accessToken{}, err
		}
		var resp struct {
			Token string `json:"accessToken"`
		}
		const accounts = "https://iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/"
		address := accounts + url.PathEscape(target) + ":generateAccessToken"
		in := map[string]any{"scope": []string{googleDNSScope}, "lifetime": "3600s"}
		err = net.requestJSON(ctx, http.MethodPost, address, header, in, &resp)
		return accessToken{resp.Token, "3600"}, err
	}}
}

func (a googleCredentials) token(ctx context.Context, env environment, net Network, scope string) (accessToken, error) {
	var t accessToken
	form := url.Values{
		"grant_type": {"refresh_token"}, "client_id": {a.ClientID}, "client_secret": {a.ClientSecret},
		"refresh_token": {a.RefreshToken},
	}
	switch a.Type {
	case "":
		text, err := googleMetadata(ctx, env, net, "instance/service-accounts/default/token")
		if err != nil {
			return t, fmt.Errorf("GCE_SERVICE_ACCOUNT_FILE is missing, and this machine has no account: %w", err)
		}
		err = json.Unmarshal(text, &t)
		return t, err
	case "service_account":
		key, err := parseRSAKey([]byte(a.Key))
		if err != nil {
			return t, fmt.Errorf("the private key of the service account: %w", err)
		}
		now := time.Now()
		assertion, err := signJWT(key, map[string]any{"kid": a.KeyID}, map[string]any{
			"iss": a.Email, "scope": scope, "aud": cmp.Or(a.TokenURL, googleTokenURL), "iat": now.Unix(),
			"exp": now.Add(time.Hour).Unix(),
		})
		if err != nil {
			return t, err
		}
		form = url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:jwt-bearer"}, "assertion": {assertion}}
	}
	return net.getToken(ctx, cmp.Or(a.TokenURL, googleTokenURL), form)
}

// googleMetadata reads a value from this machine's metadata server.
func googleMetadata(ctx context.Context, env environment, net Network, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	address := "http://" + cmp.Or(env("GCE_METADATA_HOST"), "169.254.169.254") + "/computeMetadata/v1/" + path
	header := http.Header{"Metadata-Flavor": {"Google"}}
	text, err := net.withoutProxy().request(ctx, http.MethodGet, address, header, nil)
	if err == nil && len(strings.TrimSpace(string(text))) == 0 {
		err = errors.New("the response is empty")
	}
	return text, err
}
