// Package geoip finds the country of an IP address, and applies rules to it.
package geoip

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/oschwald/maxminddb-golang/v2"

	"github.com/weirlb/weir/internal/httpclient"
	"github.com/weirlb/weir/internal/network/ipset"
)

// Country is an ISO 3166-1 alpha-2 code in upper case. The zero value is an unknown country.
type Country [2]byte

// ParseCountry parses two letters. Anything else is unknown, as are XX and ZZ, which CDNs and databases use for that.
func ParseCountry[T string | []byte](code T) (c Country) {
	if len(code) != len(c) {
		return Country{}
	}
	for i := range c {
		if c[i] = code[i] &^ 0x20; c[i] < 'A' || c[i] > 'Z' {
			return Country{}
		}
	}
	if c == (Country{'X', 'X'}) || c == (Country{'Z', 'Z'}) {
		return Country{}
	}
	return c
}

// Rules decide which clients are allowed.
type Rules struct {
	Countries    []Country
	Deny         bool // Countries are denied instead of allowed
	AllowUnknown bool
	AllowPrivate bool
	Allowed      ipset.Set // addresses that are always allowed
}

// ByAddress decides without a country if that is possible.
func (r *Rules) ByAddress(a netip.Addr) (allowed, decided bool) {
	switch {
	case !a.IsValid():
		return false, true
	case r.Allowed.Contains(a):
		return true, true
	case a.IsPrivate() || a.IsLoopback() || a.IsLinkLocalUnicast():
		return r.AllowPrivate, true
	}
	return false, false
}

// Allows reports whether clients from a country are allowed.
func (r *Rules) Allows(c Country) bool {
	if c == (Country{}) {
		return r.AllowUnknown
	}
	return slices.Contains(r.Countries, c) != r.Deny
}

// Database is a database in the MaxMind DB format. Lookups neither lock nor allocate.
type Database struct {
	lookup func(netip.Addr) Country // hides the reader, so that importers do not compile its generic types again
}

// countryPaths are where the common databases keep the code.
var countryPaths = [][]any{{"country", "iso_code"}, {"country_code"}, {"country"}, {"registered_country", "iso_code"}}

// Parse reads a database and decodes all its records.
func Parse(content []byte) (*Database, error) {
	reader, err := maxminddb.OpenBytes(content)
	if err != nil {
		return nil, err
	}
	countries := make(map[uintptr]Country) // by the offset of the record
	known := false
	for record := range reader.Networks() {
		if err := record.Err(); err != nil {
			return nil, err
		}
		if _, done := countries[record.Offset()]; !done {
			c := countryOf(record)
			countries[record.Offset()], known = c, known || c != Country{}
		}
	}
	if !known {
		return nil, errors.New("the database has no countries")
	}
	lookup := func(a netip.Addr) Country {
		if record := reader.Lookup(a); record.Found() {
			return countries[record.Offset()]
		}
		return Country{}
	}
	return &Database{lookup}, nil
}

func countryOf(record maxminddb.Result) Country {
	for _, path := range countryPaths {
		if code := ""; record.DecodePath(&code, path...) == nil && code != "" {
			return ParseCountry(code)
		}
	}
	return Country{}
}

// Country returns the country of an address.
func (d *Database) Country(a netip.Addr) Country { return d.lookup(a) }

// Service is a web service that responds with a country code.
type Service struct {
	url, unknown string
	client       *http.Client
}

// NewService returns a client for a URL that contains {ip}. unknown is the response for an address without a country.
func NewService(url, unknown string) *Service {
	return &Service{url, unknown, httpclient.FollowingRedirects(&http.Transport{Proxy: http.ProxyFromEnvironment})}
}

// Country asks the service for the country of an address.
func (s *Service) Country(ctx context.Context, a netip.Addr) (c Country, err error) {
	req, err := http.NewRequestWithContext(ctx, "GET", strings.ReplaceAll(s.url, "{ip}", a.String()), nil)
	if err != nil {
		return c, errors.New("country lookup: invalid URL")
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return c, fmt.Errorf("country lookup: %w", errors.Unwrap(err)) // without the URL, which may have a token
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 1024))
	switch code := strings.TrimSpace(string(body)); {
	case err != nil:
		return c, fmt.Errorf("country lookup: %w", err)
	case resp.StatusCode != http.StatusOK:
		return c, fmt.Errorf("country lookup: status %d", resp.StatusCode)
	case code == s.unknown:
		return c, nil
	case len(code) == len(c):
		return ParseCountry(code), nil
	}
	return c, errors.New("country lookup: the response is not a two-letter code")
}
