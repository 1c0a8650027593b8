entryPoints: { db: { address: "127.0.0.1:7010" }, orders: { address: "127.0.0.1:7011" }, cache: { address: "127.0.0.1:7012" } }
resolvers: { corp: { nameservers: ["10.0.0.53:53"] } }
tcp:
  routers:
    db: { entryPoints: [db], rule: "HostSNI(`*`)", service: db }
    orders: { entryPoints: [orders], rule: "HostSNI(`*`)", service: orders }
    cache: { entryPoints: [cache], rule: "HostSNI(`*`)", service: cache }
  services:
    db: { loadBalancer: { servers: [ { address: "10.0.1.1:6379" }, { address: "10.0.1.2:6379" } ], healthCheck: { type: redis, role: primary } } }
    orders: { loadBalancer: { discovery: { dnsSRV: { name: _postgres._tcp.example.com, resolver: corp } } } }
    cache: { loadBalancer: { servers: [ { address: "cache.example.com:6379" } ] } }
listen:
  ledger: { address: "127.0.0.1:7013", servers: ["10.0.1.1:5432"], healthCheck: { type: postgres, role: primary, user: postgres } }
  stock: { address: "127.0.0.1:7015", servers: ["10.0.1.1:3306"], healthCheck: { type: mysql, role: primary, user: root } }
  queue: { address: "127.0.0.1:7014", servers: ["10.0.1.1:6379", "10.0.1.2:6379"], activeStandby: true }
  jobs: { address: "127.0.0.1:7016", servers: ["jobs.example.com:6380"], healthCheck: { type: redis, role: primary } }
  carts: { address: "127.0.0.1:7017", servers: ["carts.example.com:6381"], healthCheck: { type: redis, role: primary } }
  sessions: { address: "127.0.0.1:7018", servers: ["db1.example.com:6382", "db2.example.com:6382"], healthCheck: { type: redis, role: primary } }
