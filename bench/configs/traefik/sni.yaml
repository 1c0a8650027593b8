tcp:
  routers:
    one: { entryPoints: [bench], rule: "HostSNI(`{{index .Names 0}}`)", tls: { passthrough: true }, service: one }
    origin: { entryPoints: [bench], rule: "HostSNI(`{{index .Names 1}}`)", tls: { passthrough: true }, service: origin }
  services:
    one: { loadBalancer: { servers: [ { address: "{{index .Origins 0}}" } ] } }
    origin: { loadBalancer: { servers: [ { address: "{{index .Origins 1}}" } ] } }
