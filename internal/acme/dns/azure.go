package dns

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/weirlb/weir/internal/file/textfile"
)

// azure changes records in Azure DNS.
type azure struct {
	net      Network
	api      string // URL of Azure Resource Manager
	token    *tokenSource
	filter   string // restricts the zones, in the query language of Azure Resource Graph
	zone     string // resource ID; empty means that the zone is looked up by name
	ttl      int
	zoneType azureZoneType
}

// azureZoneType holds the API names that differ between public and private zones.
type azureZoneType struct{ resource, version, ttlKey, recordsKey string }

func openAzure(env environment, c *dnsClient) (txtProvider, error) {
	cloud, ok := azureClouds[cmp.Or(env("AZURE_ENVIRONMENT"), "public")]
	if !ok {
		return nil, fmt.Errorf("AZURE_ENVIRONMENT: there is no %q, only public, usgovernment and china",
			env("AZURE_ENVIRONMENT"))
	}
	p := &azure{net: c.net, api: cloud.api, ttl: int(env.seconds("AZURE_TTL", time.Minute) / time.Second)}
	p.zoneType = azureZoneType{"dnsZones", "2018-05-01", "TTL", "TXTRecords"}
	if private, _ := strconv.ParseBool(env("AZURE_PRIVATE_ZONE")); private {
		p.zoneType = azureZoneType{"privateDnsZones", "2020-06-01", "ttl", "txtRecords"}
	}
	values, err := env.getAll("AZURE_SUBSCRIPTION_ID", "AZURE_RESOURCE_GROUP",
		"AZURE_ZONE_NAME", "AZURE_SERVICEDISCOVERY_FILTER")
	if err != nil {
		return nil, err
	}
	subscription, group, zone, filter := values[0], values[1], strings.TrimSuffix(values[2], "."), values[3]
	if subscription != "" && group != "" && zone != "" {
		p.zone = fmt.Sprintf("/subscriptions/%s/resourceGroups/%s/providers/Microsoft.Network/%s/%s",
			subscription, group, p.zoneType.resource, zone)
	}
	for _, match := range [...][2]string{{"subscriptionId", subscription}, {"resourceGroup", group}, {"name", zone}} {
		if match[1] != "" {
			p.filter += fmt.Sprintf(" | where %s =~ %q", match[0], match[1])
		}
	}
	if filter != "" {
		p.filter += " | " + filter
	}
	p.token, err = azureTokenSource(env, c.net, cloud)
	return recordSetProvider{p}, err
}

// azureRecord is a TXT record. A long record consists of several strings.
type azureRecord struct {
	Value []string `json:"value"`
}

func (p *azure) format(value string) string { return encodeAzureRecord(azureRecord{[]string{value}}) }

func encodeAzureRecord(r azureRecord) string {
	text, _ := json.Marshal(r) // strings can always be encoded
	return string(text)
}

func (p *azure) waitForChanges(context.Context) error { return nil } // changes are synchronous

func (p *azure) getSet(ctx context.Context, name string) (recordSet, error) {
	zone := p.zone
	if zone == "" {
		var err error
		if zone, err = p.findZone(ctx, name); err != nil {
			return recordSet{}, err
		}
	}
	suffix := miekg.Fqdn(zone[strings.LastIndex(zone, "/")+1:]) // may have any letter case
	if !miekg.IsSubDomain(suffix, name) {
		return recordSet{}, fmt.Errorf("%s is not in the zone %s", name, suffix)
	}
	host := cmp.Or(strings.TrimSuffix(name[:len(name)-len(suffix)], "."), "@")
	url := fmt.Sprintf("%s%s/TXT/%s?api-version=%s", p.api, zone, host, p.zoneType.version)
	var current struct {
		ETag       string `json:"etag"`
		Properties struct {
			Records []azureRecord `json:"TXTRecords"`
		} `json:"properties"`
	}
	err := p.call(ctx, http.MethodGet, url, nil, nil, &current)
	if err != nil && !hasStatus(err, http.StatusNotFound) {
		return recordSet{}, err
	}
	precondition := http.Header{"If-Match": {current.ETag}}
	if current.ETag == "" {
		precondition = http.Header{"If-None-Match": {"*"}}
	}
	var set recordSet
	for _, r := range current.Properties.Records {
		set.records = append(set.records, encodeAzureRecord(r))
	}
	set.replace = func(ctx context.Context, records []string) error {
		if len(records) == 0 {
			return p.call(ctx, http.MethodDelete, url, precondition, nil, nil)
		}
		var next []json.RawMessage
		for _, r := range records {
			next = append(next, json.RawMessage(r))
		}
		properties := map[string]any{p.zoneType.ttlKey: p.ttl, p.zoneType.recordsKey: next}
		return p.call(ctx, http.MethodPut, url, precondition, map[string]any{"properties": properties}, nil)
	}
	return set, nil
}

func (p *azure) call(ctx context.Context, method, url string, precondition http.Header, in, out any) error {
	header, err := p.token.header(ctx)
	if err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	maps.Copy(header, precondition)
	return p.net.requestJSON(ctx, method, url, header, in, out)
}

// findZone returns the resource ID of the zone that contains a name.
func (p *azure) findZone(ctx context.Context, name string) (string, error) {
	var suffixes []string
	for _, start := range miekg.Split(name) {
		suffixes = append(suffixes, fmt.Sprintf("%q", strings.TrimSuffix(name[start:], ".")))
	}
	query := fmt.Sprintf("resources | where type =~ %q | where name in~ (%s)%s | project id, name",
		"microsoft.network/"+strings.ToLower(p.zoneType.resource), strings.Join(suffixes, ", "), p.filter)
	var found struct {
		Data []struct {
			ID   string `json:"id"`
			Name string `json:"name"`
		} `json:"data"`
	}
	in := map[string]any{"query": query, "options": map[string]string{"resultFormat": "objectArray"}}
	address := p.api + "/providers/Microsoft.ResourceGraph/resources?api-version=2021-03-01"
	if err := p.call(ctx, http.MethodPost, address, nil, in, &found); err != nil {
		return "", err
	}
	return findZoneID(name, func(zone string) (string, error) {
		for _, z := range found.Data {
			if sameName(z.Name, zone) {
				return z.ID, nil
			}
		}
		return "", nil
	})
}

// azureCloud holds the URLs of an Azure cloud. Each cloud has separate accounts.
type azureCloud struct{ login, api string }

var azureClouds = map[string]azureCloud{
	"public":       {"https://login.microsoftonline.com", "https://management.azure.com"},
	"usgovernment": {"https://login.microsoftonline.us", "https://management.usgovcloudapi.net"},
	"china":        {"https://login.chinacloudapi.cn", "https://management.chinacloudapi.cn"},
}

// azureTokenSource uses AZURE_AUTH_METHOD, or else the credentials that are set, or else a managed identity.
func azureTokenSource(env environment, net Network, cloud azureCloud) (*tokenSource, error) {
	values, err := env.getAll("AZURE_TENANT_ID", "AZURE_CLIENT_ID", "AZURE_CLIENT_SECRET",
		"AZURE_FEDERATED_TOKEN", "AZURE_OIDC_TOKEN")
	if err != nil {
		return nil, err
	}
	tenant, client, secret, federated, oidc := values[0], values[1], values[2], values[3], values[4]
	if file := env("AZURE_OIDC_TOKEN_FILE_PATH"); oidc == "" && file != "" {
		text, err := textfile.Read(file, textfile.MaxSize)
		if err != nil {
			return nil, fmt.Errorf("AZURE_OIDC_TOKEN_FILE_PATH: %w", err)
		}
		oidc = strings.TrimSpace(string(text))
	}
	authority := strings.TrimSuffix(cmp.Or(env("AZURE_AUTHORITY_HOST"), cloud.login), "/")
	login := fmt.Sprintf("%s/%s/oauth2/v2.0/token", authority, url.PathEscape(tenant))
	certificate, method := env("AZURE_CLIENT_CERTIFICATE_PATH"), env("AZURE_AUTH_METHOD")
	if method == "" {
		switch {
		case secret != "" || certificate != "":
			method = "env"
		case federated != "":
			method = "wli"
		default:
			method = "msi"
		}
	}
	form := make(url.Values)
	switch method {
	case "env":
		if secret == "" && certificate == "" {
			return nil, errors.New("AZURE_CLIENT_SECRET or AZURE_CLIENT_CERTIFICATE_PATH is missing")
		}
		if form.Set("client_secret", secret); secret == "" {
			assertion, err := azureAssertion(certificate, client, login)
			if err != nil {
				return nil, fmt.Errorf("AZURE_CLIENT_CERTIFICATE_PATH: %w", err)
			}
			form = assertionForm(assertion)
		}
	case "wli":
		form = assertionForm(federated)
	case "oidc":
		form = assertionForm(oidc)
	case "msi":
		return &tokenSource{fetch: func(ctx context.Context) (accessToken, error) {
			return azureIdentityToken(ctx, env, net, cloud, client)
		}}, nil
	default:
		return nil, fmt.Errorf("AZURE_AUTH_METHOD: there is no %q, only env, wli, oidc and msi", method)
	}
	if tenant == "" || client == "" {
		return nil, errors.New("AZURE_TENANT_ID and AZURE_CLIENT_ID are missing")
	}
	form.Set("grant_type", "client_credentials")
	form.Set("client_id", client)
	form.Set("scope", cloud.api+"/.default")
	return net.tokens(login, form), nil
}

func assertionForm(assertion string) url.Values {
	const jwtBearer = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
	return url.Values{"client_assertion_type": {jwtBearer}, "client_assertion": {assertion}}
}

// assertionLifetime must cover a whole attempt to get a certificate, because the assertion is signed only once.
const assertionLifetime = 10 * time.Minute

// azureAssertion returns a client assertion, signed with the key of the application's certificate.
func azureAssertion(file, client, login string) (string, error) {
	text, err := textfile.Read(file, textfile.MaxSize)
	if err != nil {
		return "", err
	}
	key, err := parseRSAKey(text)
	if err != nil {
		return "", err
	}
	block, rest := pem.Decode(text)
	for block != nil && block.Type != "CERTIFICATE" {
		block, rest = pem.Decode(rest)
	}
	if block == nil {
		return "", errors.New("there is no certificate in PEM format")
	}
	sum, now := sha1.Sum(block.Bytes), time.Now()
	return signJWT(key, map[string]any{"x5t": base64.RawURLEncoding.EncodeToString(sum[:])}, map[string]any{
		"aud": login, "iss": client, "sub": client, "jti": rand.Text(), "nbf": now.Unix(),
		"exp": now.Add(assertionLifetime).Unix(),
	})
}

// azureIdentityToken returns a token for the managed identity of this machine or container.
func azureIdentityToken(ctx context.Context, env environment, net Network, cloud azureCloud,
	client string) (t accessToken, err error) {
	ctx, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	query := url.Values{"resource": {cloud.api}, "api-version": {"2018-02-01"}}
	if client != "" {
		query.Set("client_id", client)
	}
	address, header := "http://169.254.169.254/metadata/identity/oauth2/token", http.Header{"Metadata": {"true"}}
	// App Service and Container Apps have their own endpoint.
	if endpoint, secret := env("IDENTITY_ENDPOINT"), env("IDENTITY_HEADER"); endpoint != "" && secret != "" {
		address, header = endpoint, http.Header{"X-Identity-Header": {secret}}
		query.Set("api-version", "2019-08-01")
	}
	err = net.withoutProxy().requestJSON(ctx, http.MethodGet, address+"?"+query.Encode(), header, nil, &t)
	if err != nil {
		err = fmt.Errorf("AZURE_CLIENT_ID, AZURE_TENANT_ID and AZURE_CLIENT_SECRET are missing, "+
			"and this machine has no identity: %w", err)
	}
	return t, err
}
