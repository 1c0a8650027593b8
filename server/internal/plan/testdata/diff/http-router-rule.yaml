entryPoints: { web: { address: "127.0.0.1:8080" } }
http:
  routers: { all: { rule: "PathPrefix(`/`)", service: app, middlewares: [strip] } }
  middlewares: { strip: { stripPrefix: { prefixes: ["/a"] } } }
  services: { app: { loadBalancer: { servers: [ { url: "http://127.0.0.1:9000" }, { url: "http://127.0.0.1:9001" } ] } } }
------
entryPoints: { web: { address: "127.0.0.1:8080" } }
http:
  routers: { all: { rule: "PathPrefix(`/b`)", service: app, middlewares: [strip] } }
  middlewares: { strip: { stripPrefix: { prefixes: ["/a"] } } }
  services: { app: { loadBalancer: { servers: [ { url: "http://127.0.0.1:9000" }, { url: "http://127.0.0.1:9001" } ] } } }
