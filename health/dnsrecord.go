package health

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/dns/dnsmessage"
)

// expectedRecord converts DNS.Expect to the form that recordValue returns.
func expectedRecord(kind dnsmessage.Type, text string) (string, error) {
	switch {
	case text == "" || kind == dnsmessage.TypeTXT:
		return text, nil
	case kind == dnsmessage.TypeA || kind == dnsmessage.TypeAAAA:
		ip, err := netip.ParseAddr(text)
		if err != nil || ip.Is4() != (kind == dnsmessage.TypeA) {
			return "", fmt.Errorf("expect is not an address for the record type %s", dnsTypeName(kind))
		}
		return ip.String(), nil
	}
	name, err := dnsName(text)
	if err != nil {
		return "", fmt.Errorf("expect must be only the host name in the %s record", dnsTypeName(kind))
	}
	return strings.ToLower(name.String()), nil
}

// recordValue returns the address, text or host name in a record.
func recordValue(body dnsmessage.ResourceBody) string {
	var name dnsmessage.Name
	switch r := body.(type) {
	case *dnsmessage.AResource:
		return netip.AddrFrom4(r.A).String()
	case *dnsmessage.AAAAResource:
		return netip.AddrFrom16(r.AAAA).String()
	case *dnsmessage.TXTResource:
		return strings.Join(r.TXT, "")
	case *dnsmessage.CNAMEResource:
		name = r.CNAME
	case *dnsmessage.MXResource:
		name = r.MX
	case *dnsmessage.NSResource:
		name = r.NS
	case *dnsmessage.PTRResource:
		name = r.PTR
	case *dnsmessage.SOAResource:
		name = r.NS
	case *dnsmessage.SRVResource:
		name = r.Target
	}
	return strings.ToLower(name.String())
}

// findRecord returns an error unless the answer section of a response has a record with the value want.
func findRecord(response []byte, kind dnsmessage.Type, want string) error {
	var p dnsmessage.Parser
	h, err := p.Start(response)
	if err == nil {
		err = p.SkipAllQuestions()
	}
	var values []string
	for err == nil {
		var r dnsmessage.Resource
		r, err = p.Answer()
		if err == nil && r.Header.Type == kind {
			values = append(values, recordValue(r.Body))
		}
	}
	switch {
	case slices.Contains(values, want):
		return nil
	case h.Truncated:
		return errors.New("the response is truncated: check a name with fewer records")
	case !errors.Is(err, dnsmessage.ErrSectionDone):
		return fmt.Errorf("malformed record: %w", err)
	case len(values) == 0:
		return fmt.Errorf("the server responds with %s and no record", dnsCodeName(h.RCode))
	}
	return fmt.Errorf("the expected record is not among %s", quoted(strings.Join(values, ", ")))
}
