entryPoints: { e: { address: "127.0.0.1:9000/udp" } }
udp:
  middlewares: { m: { maxSessionsPerSource: { amount: 3 } } }
  routers: { r: { service: s, middlewares: [m] } }
  services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" }, { address: "10.0.0.2:1" } ] } } }
------
entryPoints: { e: { address: "127.0.0.1:9000/udp", udp: { timeout: 3s } } }
udp:
  middlewares: { m: { maxSessionsPerSource: { amount: 3 } } }
  routers: { r: { service: s, middlewares: [m] } }
  services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" }, { address: "10.0.0.2:1" } ] } } }
