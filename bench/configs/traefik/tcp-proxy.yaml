tcp:
  routers:
    all: { entryPoints: [bench], rule: "HostSNI(`*`)", service: origin }
  services:
    origin: { loadBalancer: { servers: [ { address: "{{index .Origins 0}}" } ], serversTransport: proxied } }
  serversTransports:
    proxied: { proxyProtocol: { version: 2 } }
