package config

import "net/netip"

// Server is a server of a TCP or UDP service.
type Server struct {
	Address        string `yaml:"address" need:"true" secret:"url" provider:"address" doc:"ip:port, or name:port, which adds a server for each address of the name. TCP: or unix:// and the path of a socket."`
	Weight         int    `yaml:"weight" min:"0" max:"65535" provider:"yes" doc:"Relative share; 0 keeps existing connections and adds none."`
	Priority       int    `yaml:"priority" min:"0" max:"65535" provider:"yes" doc:"Failover tier: servers with a higher number are used only if none with a lower one is usable."`
	MaxConnections int    `yaml:"maxConnections" min:"0" provider:"yes" doc:"Maximum number of connections; further ones wait in the queue. UDP: of flows; further ones use other servers. 0 means no limit."`
	CheckPort      int    `yaml:"checkPort" min:"1" max:"65535" provider:"yes" doc:"Port of this server for health checks; default: healthCheck.port, or that of the address."`
}

func (s *Server) setDefaults() { s.Weight = 1 }

// AddrPort returns the parsed Address. In a loaded Config it is valid, except for a
// server with a host name or a Unix socket.
func (s *Server) AddrPort() netip.AddrPort {
	p, _ := parseServerAddress(s.Address)
	return p.addr
}

// Socket returns the path of the Unix socket in Address, or "".
func (s *Server) Socket() string {
	p, _ := parseServerAddress(s.Address)
	return p.path
}

// HostPort returns host name and port of the server. name is empty if Address has an IP
// address.
func (s *Server) HostPort() (name string, port uint16) {
	p, _ := parseServerAddress(s.Address)
	return p.name, p.port
}
