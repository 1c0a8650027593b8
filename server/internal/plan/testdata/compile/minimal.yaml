entryPoints: { web: { address: ":8080" } }
tcp:
  routers: { all: { rule: "HostSNI(`*`)", service: app } }
  services: { app: { loadBalancer: { servers: [ { address: "127.0.0.1:9000" } ] } } }
