package config

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider"
)

// ProviderAuth is a user for basic authentication.
type ProviderAuth struct {
	Username string `yaml:"username" need:"true" secret:"no" doc:"User."`
	Password string `yaml:"password" secret:"all" doc:"Password."`
}

// apiURL returns the URL of an HTTP API. address may be one already.
func apiURL(address, scheme string, t *ProviderTLS) string {
	switch {
	case strings.Contains(address, "://"):
		return address
	case scheme == "" && t != nil:
		scheme = "https"
	case scheme == "":
		scheme = "http"
	}
	return scheme + "://" + address
}

// checkAPI checks how an HTTP API is reached; address may be empty.
func checkAPI(c *checker, at, address string, t *ProviderTLS) {
	t.check(c, at)
	u, err := url.Parse(address)
	const form = "write only scheme, host and port, such as https://10.0.0.1:8501"
	switch {
	case address == "":
	case err != nil, u.Scheme == "unix" && u.Path == "", u.Scheme != "unix" && u.Hostname() == "", !slices.Contains([]string{"http", "https", "unix"}, u.Scheme):
		c.fail(at+".address", "not the address of an HTTP API", form)
	case u.User != nil, u.RawQuery != "", u.Scheme != "unix" && strings.Trim(u.Path, "/") != "":
		c.fail(at+".address", "has a user, path or query, which would not be sent", form)
	case u.Scheme == "http" && t != nil:
		c.fail(at+".tls", "is not used with http", "write https")
	}
}

// checkTags checks the options that all providers with tags have.
func checkTags(c *checker, at, constraints, defaultRule string) {
	if constraints != "" {
		if _, err := provider.ParseTagConstraint(constraints); err != nil {
			c.fail(at+".constraints", err.Error(), "write it like Tag(`web`) && !TagRegex(`^test`)")
		}
	}
	checkLabels(c, at, "", defaultRule)
}

// namespaceForm is what names of namespaces consist of. They become a part of the names of routers and services.
var namespaceForm = regexp.MustCompile(`^[A-Za-z0-9_-]{1,128}$`)

func checkNamespaces(c *checker, at string, names []string) {
	for i, name := range names {
		here := fmt.Sprintf("%s.namespaces[%d]", at, i)
		switch {
		case name == "*":
			c.fail(here, "a provider cannot read all namespaces at once", "list them")
		case !namespaceForm.MatchString(name):
			c.fail(here, fmt.Sprintf("%q is not the name of a namespace", abbreviated(name)), "")
		case slices.Contains(names[:i], name):
			c.fail(here, fmt.Sprintf("has %s twice", name), "")
		}
	}
}
