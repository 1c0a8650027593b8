admin: { address: "10.0.0.11:9901" }
cluster: { name: prod, node: lb-1, bind: "10.0.0.11:7946", join: ["10.0.0.11:7946", "10.0.0.12:7946"], keyFile: cluster.key }
entryPoints: { web: { address: "10.0.0.11:8080" } }
certificatesResolvers:
  le: { acme: { email: admin@example.com, caServer: "https://127.0.0.1:14000/dir", httpChallenge: { entryPoint: web } } }
providers:
  docker: { endpoint: "unix:///tmp/sample/docker-1.sock" }
  http: { endpoint: "http://127.0.0.1:9000/weir.json" }
http:
  routers:
    shop: { rule: "Host(`shop.example.com`)", service: shop }
    files: { rule: "Host(`files.example.com`)", service: files }
  services:
    shop: { loadBalancer: { servers: [ { url: "http://10.0.1.1:8080" }, { url: "http://10.0.1.2:8080" }, { url: "http://10.0.1.3:8080" } ], sticky: { cookie: {} } } }
    files: { loadBalancer: { discovery: { file: { path: servers.json } }, stickTable: clients, healthCheck: { path: / } } }
tcp:
  routers:
    db: { entryPoints: [web], rule: "HostSNI(`db.example.com`)", tls: { passthrough: true }, service: db }
  services:
    db: { loadBalancer: { servers: [ { address: "10.0.1.1:6379" }, { address: "10.0.1.2:6379" } ], healthCheck: { type: redis, role: primary } } }
stickTables: { clients: { size: 100, expire: 1h } }
