entryPoints: { web: { address: "127.0.0.1:8080" } }
tcp:
  routers: { all: { rule: "HostSNI(`*`)", service: app, middlewares: [calm] } }
  middlewares: { calm: { inFlightConn: { amount: 20 } } }
  services: { app: { loadBalancer: { servers: [ { address: "127.0.0.1:9000" }, { address: "127.0.0.1:9001" } ] } } }
------
entryPoints: { web: { address: "127.0.0.1:8080" }, admin: { address: "127.0.0.1:8081" } }
tcp:
  routers: { all: { rule: "HostSNI(`*`)", service: app, middlewares: [calm] } }
  middlewares: { calm: { inFlightConn: { amount: 20 } } }
  services: { app: { loadBalancer: { servers: [ { address: "127.0.0.1:9000" }, { address: "127.0.0.1:9001" } ] } } }
