# Health checks with their defaults, and with many keys. Nodes do not share the results of checks with a role or an agent.
cluster: { node: lb-1, bind: "127.0.0.1:7946", stateFile: /run/weir/cluster.json }
listen:
  minimal: { address: ":7000", servers: ["10.0.1.1:7000"], healthCheck: {} }
  tcp:
    address: ":7001"
    servers: ["10.0.1.1:7000"]
    healthCheck:
      type: tcp
      interval: 7s
      timeout: 3s
      connectTimeout: 2s
      fall: 4
      rise: 5
      jitter: 20
      fastInterval: 1s
      unhealthyInterval: 9s
      port: 7100
      steps: [{ send: hello, expect: ready, regex: "^ready" }]
      tls: { serverName: app.example.com, insecureSkipVerify: true }
      expectWithin: 100
      conclusive: true
  postgres:
    address: ":7002"
    servers: ["10.0.1.1:5432"]
    healthCheck:
      type: postgres
      connectTimeout: 500ms
      user: monitor
      database: orders
      query: SELECT 1
      expect: "1"
      tls: { insecureSkipVerify: true }
      pgpassFile: /dev/null
      fallbackDatabase: postgres
      conclusive: true
  mysql: { address: ":7003", servers: ["10.0.1.1:3306"], healthCheck: { type: mysql, strict: true, conclusive: true } }
  login:
    address: ":7008"
    servers: ["10.0.1.1:5432"]
    healthCheck: { type: postgres, query: SELECT 1, passwordEnv: MONITOR_PASSWORD, fallbackDatabase: postgres }
  redis: { address: ":7004", servers: ["10.0.1.1:6379"], healthCheck: { type: redis } }
  command: { address: ":7005", servers: ["10.0.1.1:7000"], healthCheck: { command: [/bin/true] } }
  dns: { address: ":7006/udp", servers: ["10.0.1.1:53"], healthCheck: { type: dns, name: example.com, recordType: SOA } }
  udp: { address: ":7007/udp", servers: ["10.0.1.1:7000"], healthCheck: { send: ping, expect: pong } }
entryPoints: { web: { address: ":8080" } }
http:
  routers:
    minimal: { entryPoints: [web], rule: "Host(`minimal.example.com`)", service: minimal }
    full: { entryPoints: [web], rule: "Host(`full.example.com`)", service: full }
    grpc: { entryPoints: [web], rule: "Host(`grpc.example.com`)", service: grpc }
  services:
    minimal: { loadBalancer: { servers: [{ url: "http://10.0.1.1:8080" }], healthCheck: { path: / } } }
    full:
      loadBalancer:
        servers: [{ url: "http://10.0.1.1:8080" }]
        healthCheck:
          connectTimeout: 500ms
          expect: ready
          scheme: https
          path: /health
          method: POST
          status: 200
          maxStatus: 299
          hostname: app.example.com
          headers: { X-Token: secret }
          followRedirects: false
          tls: { insecureSkipVerify: true }
          expectWithin: 100
          httpVersion: HTTP/1.0
          noDefaultHeaders: true
          conclusive: true
    grpc: { loadBalancer: { servers: [{ url: "h2c://10.0.1.1:8080" }], healthCheck: { mode: grpc, service: shop } } }
