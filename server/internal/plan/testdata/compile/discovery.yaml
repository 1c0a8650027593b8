entryPoints: { db: { address: ":5432" }, web: { address: ":80" }, dns: { address: ":53/udp" } }
tcp:
  routers: { db: { entryPoints: [db], rule: "HostSNI(`*`)", service: db } }
  services:
    db:
      loadBalancer:
        servers: [ { address: "10.0.0.1:5432" } ]
        discovery:
          - dnsSRV: { name: _postgres._tcp.db.example.com, resolver: corp, family: v4 }
          - dns: { name: standby.example.com, port: 5432, weight: 2, priority: 1 }
udp:
  routers: { dns: { service: dns } }
  services: { dns: { loadBalancer: { discovery: { file: { path: /etc/weir/dns.json } } } } }
http:
  routers: { web: { entryPoints: [web], rule: "PathPrefix(`/`)", service: web } }
  services:
    web:
      loadBalancer:
        scheme: https
        discovery: { http: { url: "https://inventory.example.com/web", interval: 5s, headers: { Authorization: "Bearer x" }, tls: { serverName: inventory } } }
resolvers:
  corp: { nameservers: ["10.0.0.2", "10.0.0.3:5353"], transport: tcp, holdObsolete: 10s, maxStale: 1h, attempts: 2 }
