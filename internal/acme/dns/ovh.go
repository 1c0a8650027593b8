package dns

import (
	"cmp"
	"context"
	"crypto/sha1"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// ovh changes records at OVH. It finds zones through DNS, because the keys that OVH recommends cannot list zones.
type ovh struct {
	client   *dnsClient
	endpoint string
	ttl      int

	key, secret, consumer string       // application credentials
	token                 *tokenSource // replaces the application credentials unless nil

	clockOffset time.Duration // how far the local clock is ahead of OVH's
	hasOffset   bool

	recordIDs map[txtRecord]int64
}

// ovhEndpoints maps OVH's endpoint names to the URLs of the API and of its OAuth 2.0 server.
var ovhEndpoints = map[string][2]string{
	"ovh-eu": {"https://eu.api.ovh.com/1.0", "https://www.ovh.com/auth/oauth2/token"},
	"ovh-ca": {"https://ca.api.ovh.com/1.0", "https://ca.ovh.com/auth/oauth2/token"},
	"ovh-us": {"https://api.us.ovhcloud.com/1.0", "https://us.ovhcloud.com/auth/oauth2/token"},
}

func openOVH(env environment, c *dnsClient) (txtProvider, error) {
	name, err := env.get("OVH_ENDPOINT")
	if err != nil {
		return nil, err
	}
	urls, ok := ovhEndpoints[cmp.Or(name, "ovh-eu")]
	if !ok {
		if urls[0] = strings.TrimSuffix(name, "/"); !strings.Contains(name, "://") {
			return nil, fmt.Errorf("OVH_ENDPOINT: there is no %q, only ovh-eu, ovh-ca and ovh-us", name)
		}
	}
	p := &ovh{client: c, endpoint: urls[0], recordIDs: make(map[txtRecord]int64)}
	p.ttl = int(env.seconds("OVH_TTL", 2*time.Minute) / time.Second)
	values, err := env.getAll("OVH_ACCESS_TOKEN", "OVH_CLIENT_ID", "OVH_CLIENT_SECRET")
	if err != nil {
		return nil, err
	}
	switch {
	case values[0] != "":
		p.token = staticToken(values[0])
	case values[1] != "" && values[2] != "":
		if urls[1] == "" {
			return nil, errors.New("OVH_CLIENT_ID needs ovh-eu, ovh-ca or ovh-us as OVH_ENDPOINT")
		}
		p.token = c.net.tokens(urls[1], url.Values{
			"grant_type": {"client_credentials"}, "client_id": {values[1]}, "client_secret": {values[2]},
			"scope": {"all"},
		})
	default:
		keys, err := env.require("OVH_APPLICATION_KEY", "OVH_APPLICATION_SECRET", "OVH_CONSUMER_KEY")
		if err != nil {
			return nil, err
		}
		p.key, p.secret, p.consumer = keys[0], keys[1], keys[2]
	}
	return p, nil
}

func (p *ovh) add(ctx context.Context, r txtRecord) error {
	zone, err := p.client.zoneOf(ctx, r.name)
	if err != nil {
		return err
	}
	host := strings.TrimSuffix(strings.TrimSuffix(r.name, zone), ".")
	var created struct {
		ID int64 `json:"id"`
	}
	record := map[string]any{"fieldType": "TXT", "subDomain": host, "target": r.value, "ttl": p.ttl}
	if err := p.call(ctx, http.MethodPost, zonePath(zone)+"/record", record, &created); err != nil {
		return err
	}
	p.recordIDs[r] = created.ID
	return p.call(ctx, http.MethodPost, zonePath(zone)+"/refresh", nil, nil)
}

func (p *ovh) remove(ctx context.Context, r txtRecord) error {
	zone, err := p.client.zoneOf(ctx, r.name)
	if err != nil {
		return err
	}
	path := fmt.Sprintf("%s/record/%d", zonePath(zone), p.recordIDs[r])
	if err := p.call(ctx, http.MethodDelete, path, nil, nil); err != nil {
		return err
	}
	return p.call(ctx, http.MethodPost, zonePath(zone)+"/refresh", nil, nil)
}

func zonePath(zone string) string { return "/domain/zone/" + strings.TrimSuffix(zone, ".") }

func (p *ovh) call(ctx context.Context, method, path string, in, out any) error {
	if p.token != nil {
		header, err := p.token.header(ctx)
		if err != nil {
			return err
		}
		return p.client.net.requestJSON(ctx, method, p.endpoint+path, header, in, out)
	}
	if !p.hasOffset {
		var now int64
		err := p.client.net.requestJSON(ctx, http.MethodGet, p.endpoint+"/auth/time", make(http.Header), nil, &now)
		if err != nil {
			return err
		}
		p.clockOffset, p.hasOffset = time.Since(time.Unix(now, 0)), true
	}
	var body []byte
	if in != nil {
		body, _ = json.Marshal(in) // must match what requestJSON sends; requestJSON reports any error
	}
	date := strconv.FormatInt(time.Now().Add(-p.clockOffset).Unix(), 10)
	sum := sha1.Sum(fmt.Appendf(nil, "%s+%s+%s+%s+%s+%s", p.secret, p.consumer, method, p.endpoint+path, body, date))
	header := http.Header{
		"X-Ovh-Application": {p.key}, "X-Ovh-Consumer": {p.consumer}, "X-Ovh-Timestamp": {date},
		"X-Ovh-Signature": {fmt.Sprintf("$1$%x", sum)},
	}
	return p.client.net.requestJSON(ctx, method, p.endpoint+path, header, in, out)
}
