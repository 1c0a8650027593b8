# Limits and windows have their defaults.
log: { level: warn }
admin: { address: "{{.Admin}}" }
engine: { loops: {{.Loops}} }
entryPoints:
  tcp: { address: ":8001" }
  web: { address: ":8002", http3: {} }
  grpc: { address: ":8003" }
  far: { address: ":8004" }
tls:
  certificates: [ { certFile: "{{.Cert}}", keyFile: "{{.Key}}" } ]
tcp:
  routers:
    all: { entryPoints: [tcp], rule: "HostSNI(`*`)", service: origin }
  services:
    origin: { loadBalancer: { servers: [ { address: "{{index .Origins 0}}" } ] } }
http:
  routers:
    web: { entryPoints: [web], rule: "PathPrefix(`/`)", tls: {}, service: web }
    grpc: { entryPoints: [grpc], rule: "PathPrefix(`/`)", tls: {}, service: grpc }
    far: { entryPoints: [far], rule: "PathPrefix(`/`)", tls: {}, service: far }
  services:
    web: { loadBalancer: { servers: [ { url: "http://{{index .Origins 0}}" } ] } }
    grpc: { loadBalancer: { servers: [ { url: "h2c://{{index .Origins 0}}" } ] } }
    far: { loadBalancer: { servers: [ { url: "h2c://{{index .Origins 1}}" } ] } }
