entryPoints: { db: { address: ":5432" }, web: { address: ":80" }, dns: { address: ":53/udp" } }
tcp:
  routers: { db: { entryPoints: [db], rule: "HostSNI(`*`)", service: db } }
  services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:5432" }, { address: "DB.internal.:5432", weight: 2, priority: 1, maxConnections: 9 } ] } } }
udp:
  routers: { dns: { service: dns } }
  services: { dns: { loadBalancer: { servers: [ { address: "my_dns:53" } ] } } }
http:
  routers: { web: { entryPoints: [web], rule: "PathPrefix(`/`)", service: web } }
  services:
    web:
      loadBalancer:
        servers: [ { url: "https://a.internal" }, { url: "https://b.internal:8443/b/", preservePath: true, weight: 3 }, { url: "https://10.0.0.2/c", preservePath: true } ]
resolvers: { default: { nameservers: [10.0.0.2], minTTL: 15s, holdObsolete: 1s, maxStale: 1h } }
