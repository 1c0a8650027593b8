entryPoints:
  games: { address: ":30000-30002/udp", udp: { timeout: 2m, maxAmplification: 3 } }
  dns:   { address: "127.0.0.1:53/udp", udp: { maxSessions: 100, maxSessionsPerSource: 10 }, transport: { lifeCycle: { graceTimeOut: 5s } } }
  none:  { address: "[::1]:9/udp" }
udp:
  routers:
    games: { entryPoints: [games], service: all, middlewares: [calm, few, office] }
    dns:   { entryPoints: [dns], service: resolvers }
  middlewares:
    calm:   { rateLimit: { average: 100, burst: 10 } }
    few:    { maxSessionsPerSource: { amount: 4 } }
    office: { ipAllowList: { sourceRange: [ "10.0.0.0/8" ] } }
  services:
    all:  { weighted: { services: [ { name: east, weight: 3 }, { name: safe } ] } }
    safe: { failover: { service: west, fallback: east } }
    east:
      loadBalancer:
        strategy: maglev
        hashKey: sourceIPPort
        responses: 1
        retries: 3
        servers: [ { address: "10.0.0.1:30000", weight: 2, maxConnections: 50 }, { address: "[2001:db8::1]:30000" } ]
        healthCheck: { type: tcp, port: 80 }
        serversTransport: { proxyProtocol: {} }
    west: { loadBalancer: { servers: [ { address: "10.0.0.2:30000" } ] } }
    resolvers: { loadBalancer: { affinity: none, protocol: dns, queryTimeout: 2s, servers: [ { address: "10.0.0.53:53" } ] } }
