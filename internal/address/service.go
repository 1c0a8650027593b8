package address

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Service combines an address to listen on with the addresses of its servers.
type Service struct {
	From  Address
	Login Login

	servers   int
	serverTLS bool
}

// NewService returns a service without servers. If from has no scheme, it gets the scheme of the servers, unless that
// is HTTP.
func NewService(from Address, servers []Address) (*Service, error) {
	for _, server := range servers {
		if from.Scheme == "" && isLayer4(server.Scheme) {
			from.Scheme, from.TLS = server.Scheme, server.TLS
		}
	}
	if !isLayer4(from.Scheme) && !slices.Contains([]string{"", "http", "https"}, from.Scheme) {
		return nil, errors.New("the scheme must be postgres, mysql, redis, rediss, mongodb, dns, http or https; " +
			"for other protocols, use tcp or udp")
	}
	from.Port = cmp.Or(from.Port, DefaultPort(from.Scheme))
	s := &Service{From: from}
	return s, s.addLogin(from)
}

func isLayer4(scheme string) bool {
	return IsDatabase(scheme) || scheme == "dns" || scheme == "tcp" || scheme == "udp"
}

// Add checks that a server fits the service, and returns it with its defaults. The port stays zero if the scheme has
// no standard port. From must have a scheme.
func (s *Service) Add(server Address) (Address, error) {
	want := s.From.Scheme
	if IsHTTP(want) {
		want = "http"
	}
	server.Scheme = cmp.Or(server.Scheme, want)
	switch {
	case server.Scheme == want, IsHTTP(server.Scheme) && IsHTTP(want):
	case isLayer4(server.Scheme):
		return server, fmt.Errorf("the scheme must be %s or srv; remove it, or listen on %s:// too", want, server.Scheme)
	case IsHTTP(want):
		return server, errors.New("the scheme must be http, https, h2c or srv; for other protocols, remove it and " +
			"listen on tcp://")
	default:
		return server, fmt.Errorf("the scheme must be %s or srv; remove it", want)
	}
	if s.servers > 0 && s.serverTLS != server.TLS {
		return server, errors.New("write rediss:// for all servers or for none")
	}
	s.servers++
	s.serverTLS = server.TLS
	if !server.SRV {
		server.Host, server.Port = cmp.Or(server.Host, "127.0.0.1"), cmp.Or(server.Port, DefaultPort(server.Scheme))
	}
	return server, s.addLogin(server)
}

func (s *Service) addLogin(a Address) error {
	if !IsDatabase(s.From.Scheme) {
		if a.hasMore {
			return errors.New("a path or query works only in the URL of a database; remove it")
		}
		return nil
	}
	if s.From.Scheme != "postgres" {
		a.login.Database = ""
	}
	if s.From.Scheme == "mongodb" { // it reports its role without a login
		a.login.User = ""
	}
	for _, option := range []string{"user", "dbname", "sslmode", "sslrootcert"} {
		have, add := s.Login.field(option), *a.login.field(option)
		if *have != "" && add != "" && *have != add {
			return fmt.Errorf("all servers share one health check; write the same %s in all URLs", option)
		}
		*have = cmp.Or(*have, add)
	}
	s.Login.VerifyCA = s.Login.VerifyCA || a.login.VerifyCA
	if s.Login.Cert == "" {
		s.Login.Cert, s.Login.Key = a.login.Cert, cmp.Or(a.login.Key, s.Login.Key)
	}
	return nil
}

// TerminatesTLS reports whether only the clients use TLS.
func (s *Service) TerminatesTLS() bool { return s.From.TLS && !s.serverTLS }

// OriginatesTLS reports whether only the servers use TLS.
func (s *Service) OriginatesTLS() bool { return !s.From.TLS && s.serverTLS }

// TLS says how weir verifies servers.
type TLS struct {
	RootCA   string // empty means the system's CAs
	Insecure bool
	SkipName bool // only the chain is verified; needs RootCA
}

// ServerTLS returns the settings for weir's own TLS connections to the servers, or nil if the URLs require none.
func (s *Service) ServerTLS() *TLS {
	l := s.Login
	skipName := l.RootCA != "" && (s.From.Scheme == "postgres" || s.From.Scheme == "mysql")
	switch {
	case l.RootCA == "system":
		return &TLS{}
	case s.serverTLS, l.SSLMode == "verify-full":
		return &TLS{RootCA: l.RootCA, SkipName: skipName && l.VerifyCA}
	case l.SSLMode == "require":
		return &TLS{RootCA: l.RootCA, Insecure: l.RootCA == "", SkipName: skipName}
	}
	return nil
}
