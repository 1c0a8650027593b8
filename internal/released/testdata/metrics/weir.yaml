# One object of each kind that has metrics. The test replaces the variables.
engine: { loops: 1 }
cluster: { name: test, node: one, bind: "$CLUSTER", stateFile: "$STATE" }
bgp: { as: 64512, addresses: [ 192.0.2.10 ], peers: [ { address: "$SERVER", as: 64500 } ] }
providers: { http: { endpoint: "http://$SERVER/provided.json" } }
tls: { certificates: [ { certFile: "$CERT", keyFile: "$KEY" } ] }
entryPoints:
  web: { address: "$WEB", http3: {} }
  db: { address: "$DB" }
  dns: { address: "$DNS/udp" }
http:
  routers:
    shop: { entryPoints: [web], rule: "Host(`shop.example.com`)", service: split, middlewares: [compress], tls: {} }
  middlewares:
    compress: { compress: {} }
  services:
    split: { weighted: { services: [ { name: shop, weight: 1 } ] } }
    shop: { loadBalancer: { servers: [ { url: "http://$SERVER" } ], healthCheck: { path: / } } }
tcp:
  routers:
    db: { entryPoints: [db], rule: "HostSNI(`*`)", service: db }
  services:
    db: { failover: { service: primary, fallback: standby } }
    primary: { loadBalancer: { servers: [ { address: "$SERVER" } ], healthCheck: {}, activeStandby: true } }
    standby: { loadBalancer: { discovery: { http: { url: "http://$SERVER/servers.json" } } } }
udp:
  routers:
    dns: { entryPoints: [dns], service: dns }
  services:
    dns: { loadBalancer: { servers: [ { address: "$SERVER" } ] } }
