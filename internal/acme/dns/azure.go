package dns

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	miekg "github.com/miekg/dns"
)

// azure changes records in Azure DNS.
type azure struct {
	net    Network
	api    string // URL of the resource manager
	token  *bearer
	filter string // of the zones, in the query language of Azure Resource Graph
	zone   string // resource ID; empty = it is looked for by name
	ttl    int
	kind   azureZones
}

// azureZones are how the resource manager calls public or private zones.
type azureZones struct{ kind, version, ttl, records string }

func openAzure(env environment, c *dnsClient) (txtProvider, error) {
	cloud, ok := azureClouds[cmp.Or(env("AZURE_ENVIRONMENT"), "public")]
	if !ok {
		return nil, fmt.Errorf("AZURE_ENVIRONMENT: there is no %q, only public, usgovernment and china", env("AZURE_ENVIRONMENT"))
	}
	p := &azure{net: c.net, api: cloud.api, ttl: int(env.seconds("AZURE_TTL", time.Minute) / time.Second)}
	p.kind = azureZones{"dnsZones", "2018-05-01", "TTL", "TXTRecords"}
	if private, _ := strconv.ParseBool(env("AZURE_PRIVATE_ZONE")); private {
		p.kind = azureZones{"privateDnsZones", "2020-06-01", "ttl", "txtRecords"}
	}
	values, err := env.getAll("AZURE_SUBSCRIPTION_ID", "AZURE_RESOURCE_GROUP", "AZURE_ZONE_NAME", "AZURE_SERVICEDISCOVERY_FILTER")
	if err != nil {
		return nil, err
	}
	subscription, group, zone, filter := values[0], values[1], strings.TrimSuffix(values[2], "."), values[3]
	if subscription != "" && group != "" && zone != "" {
		p.zone = fmt.Sprintf("/subscriptions/%s/resourceGroups/%s/providers/Microsoft.Network/%s/%s", subscription, group, p.kind.kind, zone)
	}
	for _, only := range [...][2]string{{"subscriptionId", subscription}, {"resourceGroup", group}, {"name", zone}} {
		if only[1] != "" {
			p.filter += fmt.Sprintf(" | where %s =~ %q", only[0], only[1])
		}
	}
	if filter != "" {
		p.filter += " | " + filter
	}
	p.token, err = azureToken(env, c.net, cloud)
	return setProvider{p}, err
}

// azureRecord is a TXT record; a long one has several parts.
type azureRecord struct {
	Value []string `json:"value"`
}

func (p *azure) record(value string) string { return encodeAzureRecord(azureRecord{[]string{value}}) }

func encodeAzureRecord(r azureRecord) string {
	text, _ := json.Marshal(r) // strings can always be encoded
	return string(text)
}

func (p *azure) settled(context.Context) error { return nil } // its answers say so

func (p *azure) set(ctx context.Context, name string) (txtSet, error) {
	zone := p.zone
	if zone == "" {
		var err error
		if zone, err = p.findZone(ctx, name); err != nil {
			return txtSet{}, err
		}
	}
	ending := miekg.Fqdn(zone[strings.LastIndex(zone, "/")+1:]) // in any letter case
	if !miekg.IsSubDomain(ending, name) {
		return txtSet{}, fmt.Errorf("%s is not in the zone %s", name, ending)
	}
	host := cmp.Or(strings.TrimSuffix(name[:len(name)-len(ending)], "."), "@")
	url := fmt.Sprintf("%s%s/TXT/%s?api-version=%s", p.api, zone, host, p.kind.version)
	var now struct {
		ETag       string `json:"etag"`
		Properties struct {
			Records []azureRecord `json:"TXTRecords"`
		} `json:"properties"`
	}
	err := p.call(ctx, http.MethodGet, url, nil, nil, &now)
	if err != nil && !hasStatus(err, http.StatusNotFound) {
		return txtSet{}, err
	}
	guard := http.Header{"If-Match": {now.ETag}}
	if now.ETag == "" {
		guard = http.Header{"If-None-Match": {"*"}}
	}
	var all txtSet
	for _, r := range now.Properties.Records {
		all.records = append(all.records, encodeAzureRecord(r))
	}
	all.replace = func(ctx context.Context, records []string) error {
		if len(records) == 0 {
			return p.call(ctx, http.MethodDelete, url, guard, nil, nil)
		}
		var next []json.RawMessage
		for _, r := range records {
			next = append(next, json.RawMessage(r))
		}
		return p.call(ctx, http.MethodPut, url, guard, map[string]any{"properties": map[string]any{p.kind.ttl: p.ttl, p.kind.records: next}}, nil)
	}
	return all, nil
}

func (p *azure) call(ctx context.Context, method, url string, guard http.Header, send, into any) error {
	header, err := p.token.header(ctx)
	if err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	maps.Copy(header, guard)
	return p.net.requestJSON(ctx, method, url, header, send, into)
}

// findZone returns the resource ID of the zone that a name is in.
func (p *azure) findZone(ctx context.Context, name string) (string, error) {
	var endings []string
	for _, start := range miekg.Split(name) {
		endings = append(endings, fmt.Sprintf("%q", strings.TrimSuffix(name[start:], ".")))
	}
	query := fmt.Sprintf("resources | where type =~ %q | where name in~ (%s)%s | project id, name", "microsoft.network/"+strings.ToLower(p.kind.kind), strings.Join(endings, ", "), p.filter)
	var found struct {
		Data []struct {
			ID   string `json:"id"`
			Name string `json:"name"`
		} `json:"data"`
	}
	send := map[string]any{"query": query, "options": map[string]string{"resultFormat": "objectArray"}}
	if err := p.call(ctx, http.MethodPost, p.api+"/providers/Microsoft.ResourceGraph/resources?api-version=2021-03-01", nil, send, &found); err != nil {
		return "", err
	}
	return zoneFor(name, func(zone string) (string, error) {
		for _, z := range found.Data {
			if sameName(z.Name, zone) {
				return z.ID, nil
			}
		}
		return "", nil
	})
}
