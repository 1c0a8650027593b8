udp:
  routers:
    all: { entryPoints: [bench], service: origin }
  services:
    origin: { loadBalancer: { servers: [ { address: "{{index .Origins 0}}" } ] } }
