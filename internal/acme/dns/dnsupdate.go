//go:build !slim

package dns

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/go-acme/lego/v5/challenge"
	"github.com/go-acme/lego/v5/providers/dns/dnsupdate"

	"github.com/weirlb/weir/internal/file/textfile"
)

// openDNSUpdate reads the TSIG key itself, because lego sends unsigned updates if a key is incomplete or its file has
// an unexpected layout.
func openDNSUpdate(context.Context) (challenge.Provider, error) {
	var env environment
	get := func(name string) string { return env.get("DNSUPDATE_"+name, "RFC2136_"+name) }
	c := dnsupdate.NewDefaultConfig()
	c.TSIGAlgorithm = get("TSIG_ALGORITHM")
	if strings.HasPrefix(c.TSIGAlgorithm, "gss-tsig") {
		return dnsupdate.NewDNSProvider()
	}
	c.Nameserver, c.Zones = env.require("DNSUPDATE_NAMESERVER", "RFC2136_NAMESERVER"), splitList(get("ZONES"))
	if file := get("TSIG_FILE"); file != "" {
		text, err := textfile.Read(file, textfile.MaxSize)
		if err != nil {
			return nil, err
		}
		name, options := parseTSIGKey(string(text))
		c.TSIGKey, c.TSIGSecret, c.TSIGAlgorithm = name, options["secret"], options["algorithm"]
		if c.TSIGSecret == "" || c.TSIGAlgorithm == "" {
			return nil, fmt.Errorf("%s has no key with algorithm and secret", file)
		}
	} else if c.TSIGKey = get("TSIG_KEY"); c.TSIGKey != "" {
		c.TSIGSecret = env.require("DNSUPDATE_TSIG_SECRET", "RFC2136_TSIG_SECRET")
	}
	if env.err != nil {
		return nil, env.err
	}
	c.TSIGAlgorithm = strings.ToLower(c.TSIGAlgorithm)
	return dnsupdate.NewDNSProviderConfig(c)
}

// parseTSIGKey returns the name and options of the first key statement in a BIND configuration:
//
//	key "NAME" { algorithm hmac-sha256; secret "..."; };
func parseTSIGKey(text string) (name string, options map[string]string) {
	key := regexp.MustCompile(`(?s)\bkey\s+"?([^"\s{]+)"?\s*\{(.*?)\}`).FindStringSubmatch(text)
	if key == nil {
		return "", nil
	}
	options = make(map[string]string)
	for line := range strings.SplitSeq(key[2], ";") {
		if words := strings.Fields(line); len(words) == 2 {
			options[words[0]] = strings.Trim(words[1], `"`)
		}
	}
	return key[1], options
}
