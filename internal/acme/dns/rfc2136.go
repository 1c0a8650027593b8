package dns

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"regexp"
	"strings"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/weirlb/weir/internal/file/textfile"
)

// rfc2136 changes records with dynamic updates (RFC 2136), optionally signed with TSIG (RFC 8945).
type rfc2136 struct {
	client    *dnsClient
	server    string
	ttl       uint32
	key       string // name of the TSIG key; empty means that updates are not signed
	secret    string
	algorithm string
}

func openRFC2136(env environment, c *dnsClient) (txtProvider, error) {
	values, err := env.require("RFC2136_NAMESERVER")
	if err != nil {
		return nil, err
	}
	p := &rfc2136{server: values[0], ttl: uint32(env.seconds("RFC2136_TTL", 2*time.Minute) / time.Second)}
	if _, _, err := net.SplitHostPort(p.server); err != nil {
		p.server = net.JoinHostPort(p.server, "53")
	}
	p.client = &dnsClient{net: c.net, servers: []string{p.server}}
	if file := env("RFC2136_TSIG_FILE"); file != "" {
		return p, p.readKey(file)
	}
	if p.key, err = env.get("RFC2136_TSIG_KEY"); err != nil || p.key == "" {
		return p, err
	}
	values, err = env.require("RFC2136_TSIG_SECRET")
	if err != nil {
		return nil, err
	}
	algorithm, err := env.get("RFC2136_TSIG_ALGORITHM")
	algorithm = cmp.Or(algorithm, miekg.HmacSHA1) // the same default as in Traefik
	p.key, p.secret, p.algorithm = miekg.CanonicalName(p.key), values[0], miekg.CanonicalName(algorithm)
	return p, err
}

// readKey reads a BIND key file, as written by tsig-keygen.
func (p *rfc2136) readKey(file string) error {
	text, err := textfile.Read(file, textfile.MaxSize)
	if err != nil {
		return err
	}
	name, options := parseTSIGKey(string(text))
	if name == "" || options["secret"] == "" || options["algorithm"] == "" {
		return fmt.Errorf("%s has no key with algorithm and secret", file)
	}
	p.key, p.secret = miekg.CanonicalName(name), options["secret"]
	p.algorithm = miekg.CanonicalName(options["algorithm"])
	return nil
}

func (p *rfc2136) add(ctx context.Context, r txtRecord) error {
	return p.update(ctx, r, (*miekg.Msg).Insert)
}

func (p *rfc2136) remove(ctx context.Context, r txtRecord) error {
	return p.update(ctx, r, (*miekg.Msg).Remove) // removes only the record with this value
}

func (p *rfc2136) update(ctx context.Context, r txtRecord, change func(*miekg.Msg, []miekg.RR)) error {
	zone, err := p.client.zoneOf(ctx, r.name)
	if err != nil {
		return err
	}
	m := new(miekg.Msg)
	m.SetUpdate(zone)
	header := miekg.RR_Header{Name: r.name, Rrtype: miekg.TypeTXT, Class: miekg.ClassINET, Ttl: p.ttl}
	change(m, []miekg.RR{&miekg.TXT{Hdr: header, Txt: []string{r.value}}})
	var secrets map[string]string
	if p.key != "" {
		m.SetTsig(p.key, p.algorithm, 300, time.Now().Unix())
		secrets = map[string]string{p.key: p.secret}
	}
	resp, err := p.client.exchange(ctx, p.server, m, secrets)
	if err != nil {
		return fmt.Errorf("update %s at %s: %w", zone, p.server, err)
	}
	if resp.Rcode != miekg.RcodeSuccess {
		return fmt.Errorf("update %s at %s: %s", zone, p.server, miekg.RcodeToString[resp.Rcode])
	}
	return nil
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
