# Name servers. Answers that do not fit into a datagram are asked for again over TCP.
entryPoints:
  dns:     { address: ":53/udp" }
  dns-tcp: { address: ":53/tcp" }

udp:
  routers:
    dns: { service: resolvers, middlewares: [rate-limit] }
  middlewares:
    rate-limit: { rateLimit: { average: 1000, burst: 2000 } } # queries per second for each client
  services:
    resolvers:
      loadBalancer:
        affinity: none # each query to another server
        protocol: dns
        servers: [ { address: "10.0.0.1:53" }, { address: "10.0.0.2:53" } ]
        healthCheck: { type: dns, name: "example.com" }
        panicThreshold: 1 # forwards even if all servers fail the check

tcp:
  routers:
    dns: { rule: "HostSNI(`*`)", service: resolvers }
  services:
    resolvers:
      loadBalancer:
        servers: [ { address: "10.0.0.1:53" }, { address: "10.0.0.2:53" } ]
        healthCheck: { type: dns, name: "example.com" }
        panicThreshold: 1 # forwards even if all servers fail the check
