# Name servers that weir finds by DNS SRV. The records give each server's port, weight and priority.
listen:
  dns:
    address: ":53/udp"
    affinity: none
    protocol: dns
    discovery: { dnsSRV: { name: _dns._udp.example.com } }
    healthCheck: { type: dns, name: example.com }
  dns-tcp:
    address: ":53"
    discovery: { dnsSRV: { name: _dns._tcp.example.com } }
    healthCheck: { type: dns, name: example.com }
