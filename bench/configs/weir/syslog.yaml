{{template "udp" .}}
    origin: { loadBalancer: { servers: [ { address: "{{index .Origins 0}}" } ], affinity: none, protocol: oneWay } }
