  services:
    origin: { loadBalancer: { servers: [ { url: "http://{{index .Origins 0}}" } ] } }
