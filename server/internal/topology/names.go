package topology

import "github.com/weirlb/weir/upstream"

// ServerNames maps addresses, as upstream.Show formats them, to the names of servers.
type ServerNames map[string]string

// NamesOf returns the names of a view's servers. If services name one address differently, the first name applies.
func NamesOf(v *View) ServerNames {
	names := make(ServerNames)
	for _, b := range v.Backends {
		if e := b.Backend.Endpoint(); e.Name != "" && names[upstream.Show(e.Addr)] == "" {
			names[upstream.Show(e.Addr)] = e.Name
		}
	}
	return names
}

// ShowServer returns the address of a server, followed by its name if it has one.
func ShowServer(e upstream.Endpoint) string {
	if e.Name == "" {
		return upstream.Show(e.Addr)
	}
	return upstream.Show(e.Addr) + " (" + e.Name + ")"
}
