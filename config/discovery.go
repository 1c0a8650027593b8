package config

import "time"

// Discovery lists the sources from which a service gets further servers at run
// time. It is empty if all servers are listed in the file.
type Discovery []*Source

// Source is a discovery source: exactly one member is set.
type Source struct {
	DNSSRV *DNSSRV     `yaml:"dnsSRV" doc:"The SRV records of a name, with their ports, weights and priorities."`
	DNS    *DNSHost    `yaml:"dns" doc:"The addresses of a name."`
	File   *FileSource `yaml:"file" doc:"A file that lists servers."`
	HTTP   *HTTPSource `yaml:"http" doc:"A list of servers, fetched periodically."`
}

// DNSSRV finds servers by SRV records.
type DNSSRV struct {
	Name          string `yaml:"name" need:"true" secret:"no" doc:"Name of the SRV records, fully qualified."`
	Resolver      string `yaml:"resolver" secret:"no" doc:"Name of an entry of resolvers; default: default."`
	Family        string `yaml:"family" enum:"both|v4|v6" doc:"Address family to use."`
	AllowLoopback bool   `yaml:"allowLoopback" doc:"Accept loopback addresses in answers of a resolver that is not itself on loopback."`
}

func (s *DNSSRV) setDefaults() { s.Family = "both" }

// DNSHost gets servers from the addresses of a host name, all on one port.
type DNSHost struct {
	Name          string `yaml:"name" need:"true" secret:"no" doc:"Host name, fully qualified."`
	Port          int    `yaml:"port" need:"true" min:"1" max:"65535" doc:"Port of the servers."`
	Resolver      string `yaml:"resolver" secret:"no" doc:"Name of an entry of resolvers; default: default."`
	Family        string `yaml:"family" enum:"both|v4|v6" doc:"Address family to use."`
	Weight        int    `yaml:"weight" min:"0" max:"65535" doc:"Relative share of each server; 0 keeps existing connections and adds none."`
	Priority      int    `yaml:"priority" min:"0" max:"65535" doc:"Failover tier: servers with a higher number are used only if none with a lower one is usable."`
	AllowLoopback bool   `yaml:"allowLoopback" doc:"Accept loopback addresses in answers of a resolver that is not itself on loopback."`
}

func (s *DNSHost) setDefaults() { s.Family, s.Weight = "both", 1 }

// FileSource gets servers from a file. NamedFiles does not include it: it is read
// at run time and need not exist when the configuration is loaded.
type FileSource struct {
	Path string `yaml:"path" need:"true" secret:"no" doc:"Path of the file. It is read again when it changes, and may be created later."`
}

// HTTPSource gets servers from a list on an HTTP server.
type HTTPSource struct {
	URL      string            `yaml:"url" need:"true" secret:"url" doc:"http:// or https:// URL of the list."`
	Interval Duration          `yaml:"interval" min:"1s" doc:"Time between two requests."`
	Timeout  Duration          `yaml:"timeout" min:"1ms" doc:"Deadline of one request."`
	Headers  map[string]string `yaml:"headers" secret:"all" doc:"Additional request headers."`
	TLS      *SourceTLS        `yaml:"tls" doc:"TLS settings; only for an https URL."`
}

func (s *HTTPSource) setDefaults() {
	*s = HTTPSource{Interval: Duration(30 * time.Second), Timeout: Duration(5 * time.Second)}
}

// SourceTLS is how the certificate of an HTTPSource is verified.
type SourceTLS struct {
	RootCAs            []string `yaml:"rootCAs" secret:"no" doc:"PEM files with the CA certificates that verify the server, or their text; default: those of the system."`
	InsecureSkipVerify bool     `yaml:"insecureSkipVerify" doc:"Accept any certificate. For tests only."`
	ServerName         string   `yaml:"serverName" secret:"no" doc:"Server name (SNI), which is also verified in the certificate; default: the host of the URL."`
}

// placedSource is a discovery source with its path in the configuration.
type placedSource struct {
	at string
	*Source
}

// discoverySources returns the discovery sources of all services.
func (c *Config) discoverySources() []placedSource {
	var all []placedSource
	add := func(service string, d Discovery) {
		for i, s := range d {
			all = append(all, placedSource{c.item(service+".loadBalancer.discovery", i), s})
		}
	}
	for _, name := range sortedKeys(c.TCP.Services) {
		if l := c.TCP.Services[name].LoadBalancer; l != nil {
			add("tcp.services."+name, l.Discovery)
		}
	}
	if c.UDP != nil {
		for _, name := range sortedKeys(c.UDP.Services) {
			if l := c.UDP.Services[name].LoadBalancer; l != nil {
				add("udp.services."+name, l.Discovery)
			}
		}
	}
	if c.HTTP != nil {
		for _, name := range sortedKeys(c.HTTP.Services) {
			if l := c.HTTP.Services[name].LoadBalancer; l != nil {
				add("http.services."+name, l.Discovery)
			}
		}
	}
	return all
}
