package dns

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"time"

	miekg "github.com/miekg/dns"
)

// google changes records in Google Cloud DNS.
type google struct {
	net     Network
	token   *bearer
	project func(ctx context.Context) (string, error)
	zone    string // ID; empty = it is looked for by name
	private bool   // private zones, too
	ttl     int
	pending pendingChanges
}

func openGoogle(env environment, c *dnsClient) (txtProvider, error) {
	p := &google{net: c.net, zone: env("GCE_ZONE_ID"), ttl: int(env.seconds("GCE_TTL", 2*time.Minute) / time.Second)}
	p.pending.interval = cmp.Or(c.poll, 3*time.Second)
	p.private, _ = strconv.ParseBool(env("GCE_ALLOW_PRIVATE_ZONE"))
	account, err := googleAccountOf(env)
	if err != nil {
		return nil, err
	}
	p.token = account.bearer(env, c.net)
	p.project = func(ctx context.Context) (string, error) { return account.project(ctx, env, c.net) }
	return setProvider{p}, nil
}

func (p *google) record(value string) string { return `"` + value + `"` }

func (p *google) call(ctx context.Context, method, url string, send, into any) error {
	header, err := p.token.header(ctx)
	if err != nil {
		return err
	}
	return p.net.requestJSON(ctx, method, url, header, send, into)
}

// googleRecords is all records of a name and type.
type googleRecords struct {
	Name    string   `json:"name"`
	Type    string   `json:"type"`
	TTL     int      `json:"ttl"`
	Records []string `json:"rrdatas"`
}

func (p *google) set(ctx context.Context, name string) (txtSet, error) {
	project, err := p.project(ctx)
	if err != nil {
		return txtSet{}, err
	}
	zones := "https://dns.googleapis.com/dns/v1/projects/" + url.PathEscape(project) + "/managedZones"
	zone := p.zone
	if zone == "" {
		if zone, err = zoneFor(name, func(name string) (string, error) { return p.findZone(ctx, zones, name) }); err != nil {
			return txtSet{}, err
		}
	}
	zones += "/" + url.PathEscape(zone)
	var now struct {
		Sets []json.RawMessage `json:"rrsets"`
	}
	if err := p.call(ctx, http.MethodGet, zones+"/rrsets?"+url.Values{"name": {name}, "type": {"TXT"}}.Encode(), nil, &now); err != nil {
		return txtSet{}, err
	}
	var all txtSet
	for _, text := range now.Sets {
		var set googleRecords
		if err := json.Unmarshal(text, &set); err != nil {
			return txtSet{}, err
		}
		all.records = append(all.records, set.Records...)
	}
	all.replace = func(ctx context.Context, records []string) error {
		change := map[string]any{"deletions": now.Sets} // as they were read: others are refused
		if len(records) > 0 {
			change["additions"] = []googleRecords{{name, "TXT", p.ttl, records}}
		}
		var made struct {
			ID string `json:"id"`
		}
		if err := p.call(ctx, http.MethodPost, zones+"/changes", change, &made); err != nil {
			return err
		}
		p.pending.urls = append(p.pending.urls, zones+"/changes/"+url.PathEscape(made.ID))
		return nil
	}
	return all, nil
}

// findZone returns the ID of a zone, "" if there is none.
func (p *google) findZone(ctx context.Context, zones, name string) (string, error) {
	var list struct {
		Zones []struct {
			Name       string `json:"name"`
			Visibility string `json:"visibility"`
		} `json:"managedZones"`
	}
	if err := p.call(ctx, http.MethodGet, zones+"?dnsName="+url.QueryEscape(miekg.CanonicalName(name)), nil, &list); err != nil {
		return "", err
	}
	for _, z := range list.Zones {
		if z.Visibility != "private" || p.private {
			return z.Name, nil
		}
	}
	return "", nil
}

func (p *google) settled(ctx context.Context) error {
	return p.pending.wait(ctx, func(url string) (bool, error) {
		var change struct {
			Status string `json:"status"`
		}
		err := p.call(ctx, http.MethodGet, url, nil, &change)
		return change.Status == "done", err
	})
}
