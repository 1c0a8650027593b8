package dns

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	miekg "github.com/miekg/dns"
)

// route53 changes records in Amazon Route 53.
type route53 struct {
	aws
	endpoint, region string
	ttl              int
	zone             string            // zone ID; empty means that the zone is looked up by name
	private          bool              // use private zones instead of public ones
	zones            map[string]string // caches the results of findZone
	wait             bool              // wait until changes reach all of Route 53's name servers
	pending          pendingChanges
}

func openRoute53(env environment, c *dnsClient) (txtProvider, error) {
	p := &route53{aws: aws{env: env, net: c.net}, zones: make(map[string]string)}
	p.ttl = int(env.seconds("AWS_TTL", 10*time.Second) / time.Second)
	p.pending.interval = cmp.Or(c.pollInterval, 4*time.Second)
	partition := partitionOf(p.aws.region())
	p.region = partition.region
	standard := "https://" + partition.route53 + partition.suffix
	p.endpoint = cmp.Or(env("AWS_ENDPOINT_URL_ROUTE_53"), env("AWS_ENDPOINT_URL"), standard) + "/2013-04-01"
	zone, err := env.get("AWS_HOSTED_ZONE_ID")
	p.zone = strings.TrimPrefix(zone, "/hostedzone/")
	p.private, _ = strconv.ParseBool(env("AWS_PRIVATE_ZONE"))
	wait, parseErr := strconv.ParseBool(env("AWS_WAIT_FOR_RECORD_SETS_CHANGED"))
	p.wait = wait || parseErr != nil
	return recordSetProvider{p}, err
}

type awsRecordSet struct {
	Name    string
	Type    string
	TTL     int
	Records []awsRecord `xml:"ResourceRecords>ResourceRecord"`
}

type awsRecord struct{ Value string }

func (p *route53) call(ctx context.Context, method, pathAndQuery string, body []byte, out any) error {
	if p.creds == (awsCredentials{}) {
		keys, err := p.findCredentials(ctx)
		if err != nil {
			return fmt.Errorf("find the credentials: %w", err)
		}
		p.creds = keys
	}
	return p.request(ctx, p.creds, method, "route53", p.region, p.endpoint+pathAndQuery, body, out)
}

func (p *route53) format(value string) string { return `"` + value + `"` }

func (p *route53) getSet(ctx context.Context, name string) (recordSet, error) {
	zone := p.zone
	if zone == "" {
		var err error
		zone, err = findZoneID(name, func(zone string) (string, error) { return p.findZone(ctx, zone) })
		if err != nil {
			return recordSet{}, err
		}
	}
	path := "/hostedzone/" + zone + "/rrset"
	var list struct {
		Sets []awsRecordSet `xml:"ResourceRecordSets>ResourceRecordSet"`
	}
	query := url.Values{"name": {name}, "type": {"TXT"}, "maxitems": {"1"}}
	if err := p.call(ctx, http.MethodGet, path+"?"+query.Encode(), nil, &list); err != nil {
		return recordSet{}, err
	}
	var set recordSet
	current := awsRecordSet{Name: name, Type: "TXT", TTL: p.ttl}
	// If the set does not exist, Route 53 returns the next set in the zone.
	if len(list.Sets) > 0 && sameName(list.Sets[0].Name, name) && list.Sets[0].Type == "TXT" {
		current = list.Sets[0]
	}
	for _, r := range current.Records {
		set.records = append(set.records, r.Value)
	}
	set.replace = func(ctx context.Context, records []string) error {
		if len(records) == 0 {
			return p.change(ctx, path, "DELETE", current)
		}
		next := awsRecordSet{Name: name, Type: "TXT", TTL: p.ttl}
		for _, r := range records {
			next.Records = append(next.Records, awsRecord{r})
		}
		return p.change(ctx, path, "UPSERT", next)
	}
	return set, nil
}

// findZone returns the ID of a zone, or "" if there is none.
func (p *route53) findZone(ctx context.Context, name string) (string, error) {
	if id, known := p.zones[name]; known {
		return id, nil
	}
	var list struct {
		Zones []struct {
			ID      string `xml:"Id"`
			Name    string
			Private bool `xml:"Config>PrivateZone"`
		} `xml:"HostedZones>HostedZone"`
	}
	path := "/hostedzonesbyname?dnsname=" + url.QueryEscape(miekg.CanonicalName(name))
	if err := p.call(ctx, http.MethodGet, path, nil, &list); err != nil {
		return "", err
	}
	id := ""
	for _, z := range list.Zones {
		if id == "" && sameName(z.Name, name) && z.Private == p.private {
			id = strings.TrimPrefix(z.ID, "/hostedzone/")
		}
	}
	p.zones[name] = id
	return id, nil
}

// awsChange is the status of a change.
type awsChange struct {
	ID     string `xml:"ChangeInfo>Id"`
	Status string `xml:"ChangeInfo>Status"`
}

func (p *route53) change(ctx context.Context, path, action string, set awsRecordSet) error {
	body, err := xml.Marshal(struct {
		XMLName xml.Name     `xml:"https://route53.amazonaws.com/doc/2013-04-01/ ChangeResourceRecordSetsRequest"`
		Action  string       `xml:"ChangeBatch>Changes>Change>Action"`
		Set     awsRecordSet `xml:"ChangeBatch>Changes>Change>ResourceRecordSet"`
	}{Action: action, Set: set})
	if err != nil {
		return err
	}
	var created awsChange
	if err = p.call(ctx, http.MethodPost, path, body, &created); err == nil && p.wait {
		p.pending.urls = append(p.pending.urls, created.ID)
	}
	return err
}

func (p *route53) waitForChanges(ctx context.Context) error {
	return p.pending.wait(ctx, func(path string) (bool, error) {
		var change awsChange
		err := p.call(ctx, http.MethodGet, path, nil, &change)
		return change.Status == "INSYNC", err
	})
}
