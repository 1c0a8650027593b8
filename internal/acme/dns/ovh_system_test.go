//go:build system

package dns

import (
	"context"
	"crypto/sha1"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestOVH(t *testing.T) {
	server := weirtest.Knot(t, weirtest.DNSZone{Origin: "example.test", Records: "www A 127.0.0.1"})
	for name, env := range map[string]environment{
		"application": env("OVH_APPLICATION_KEY", "AK", "OVH_APPLICATION_SECRET", "AS", "OVH_CONSUMER_KEY", "CK"),
		"client":      env("OVH_ENDPOINT", "ovh-ca", "OVH_CLIENT_ID", "id", "OVH_CLIENT_SECRET", "secret"),
		"token":       env("OVH_ENDPOINT", "ovh-us", "OVH_ACCESS_TOKEN", "granted"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCloud(t)
			type record struct {
				FieldType, SubDomain, Target string
				TTL                          int
			}
			var made []record
			refreshed := true
			ahead := int64(-3600) // a wrong clock must not matter
			network := c.network(func(w http.ResponseWriter, r *http.Request, body []byte) {
				now := time.Now().Unix() + ahead
				switch r.URL.Path {
				case "/1.0/auth/time":
					fmt.Fprint(w, now)
					return
				case "/auth/oauth2/token":
					if form, _ := url.ParseQuery(string(body)); form.Get("client_secret") == "secret" && form.Get("scope") == "all" {
						fmt.Fprint(w, `{"access_token": "granted", "expires_in": 3599, "token_type": "Bearer"}`)
					}
					return
				}
				text := fmt.Sprintf("AS+CK+%s+https://%s%s+%s+%s", r.Method, r.Host, r.URL.Path, body, r.Header.Get("X-Ovh-Timestamp"))
				signed := r.Header.Get("X-Ovh-Signature") == fmt.Sprintf("$1$%x", sha1.Sum([]byte(text))) && r.Header.Get("X-Ovh-Timestamp") >= fmt.Sprint(now-5) && r.Header.Get("X-Ovh-Timestamp") <= fmt.Sprint(now+5)
				if !signed && r.Header.Get("Authorization") != "Bearer granted" {
					http.Error(w, `{"message": "Invalid signature"}`, http.StatusForbidden)
					return
				}
				const zone = "/1.0/domain/zone/example.test"
				id := -1
				switch _, err := fmt.Sscanf(r.URL.Path, zone+"/record/%d", &id); {
				case r.Method == http.MethodPost && r.URL.Path == zone+"/record":
					var sent record
					if err := json.Unmarshal(body, &sent); err != nil || sent.FieldType != "TXT" || sent.TTL != 120 {
						t.Errorf("%v: %s", err, body)
					}
					made = append(made, sent)
					name := sent.SubDomain + ".example.test."
					c.records[name] = append(c.records[name], sent.Target)
					fmt.Fprintf(w, `{"id": %d}`, len(made)-1)
					refreshed = false
				case r.Method == http.MethodDelete && err == nil:
					name := made[id].SubDomain + ".example.test."
					c.records[name] = slices.DeleteFunc(slices.Clone(c.records[name]), func(v string) bool { return v == made[id].Target })
					if len(c.records[name]) == 0 {
						delete(c.records, name)
					}
					refreshed = false
				case r.Method == http.MethodPost && r.URL.Path == zone+"/refresh":
					refreshed = true
				default:
					http.NotFound(w, r)
				}
			}, "eu.api.ovh.com", "ca.api.ovh.com", "api.us.ovhcloud.com", "ca.ovh.com")
			api := network.Dial
			network.Dial = func(ctx context.Context, kind, address string) (net.Conn, error) {
				if address == server.Addr {
					return new(net.Dialer).DialContext(ctx, kind, address)
				}
				return api(ctx, kind, address)
			}
			c.use(openOVH, env, &dnsClient{net: network, servers: []string{server.Addr}})
			if !refreshed {
				t.Error("the last change is not published")
			}
		})
	}
}
