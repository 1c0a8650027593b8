//go:build !slim

package dns

import (
	"cmp"
	"context"
	"strings"

	"github.com/go-acme/lego/v5/challenge"
	"github.com/go-acme/lego/v5/providers/dns/ovh"
)

// formerOVHEndpoints maps former URLs of the API to the names of their endpoints. OVH's client knows where to get an
// OAuth token only for the current URLs.
var formerOVHEndpoints = map[string]string{
	"https://eu.api.ovh.com/1.0": "ovh-eu",
	"https://ca.api.ovh.com/1.0": "ovh-ca",
}

// openOVH chooses among several kinds of credentials, which lego would reject.
func openOVH(context.Context) (challenge.Provider, error) {
	var env environment
	c := ovh.NewDefaultConfig()
	c.APIEndpoint = cmp.Or(strings.TrimSuffix(env.get("OVH_ENDPOINT"), "/"), "ovh-eu")
	c.AccessToken = env.get("OVH_ACCESS_TOKEN")
	switch id, secret := env.get("OVH_CLIENT_ID"), env.get("OVH_CLIENT_SECRET"); {
	case c.AccessToken != "":
	case id != "" && secret != "":
		c.APIEndpoint = cmp.Or(formerOVHEndpoints[c.APIEndpoint], c.APIEndpoint)
		c.OAuth2Config = &ovh.OAuth2Config{ClientID: id, ClientSecret: secret}
	default:
		c.ApplicationKey, c.ApplicationSecret = env.get("OVH_APPLICATION_KEY"), env.get("OVH_APPLICATION_SECRET")
		c.ConsumerKey = env.get("OVH_CONSUMER_KEY")
	}
	if env.err != nil {
		return nil, env.err
	}
	return ovh.NewDNSProviderConfig(c)
}
