tcp:
  routers:
    all: { entryPoints: [bench], rule: "HostSNI(`*`)", service: origin }
  services:
    origin: { loadBalancer: { servers: [ { address: "{{index .Origins 0}}" } ] } }
