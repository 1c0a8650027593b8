entryPoints: { e: { address: "127.0.0.1:9000" } }
tcp:
  routers: { r: { rule: "HostSNI(`*`)", service: s } }
  services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ], discovery: { dnsSRV: { name: a.example, resolver: x } }, healthCheck: {} } } }
resolvers: { x: { nameservers: ["10.0.0.2"] } }
------
entryPoints: { e: { address: "127.0.0.1:9000" } }
tcp:
  routers: { r: { rule: "HostSNI(`*`)", service: s } }
  services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ], discovery: { dnsSRV: { name: b.example, resolver: x } }, healthCheck: {} } } }
resolvers: { x: { nameservers: ["10.0.0.2"] } }
