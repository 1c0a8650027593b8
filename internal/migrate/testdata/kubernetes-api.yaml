listen:
  ingress:
    address: 0.0.0.0:443
    servers:
      - {name: w1, address: '127.0.1.1:30443'}
      - {name: w2, address: '127.0.1.2:30443'}
    strategy: maglev
    healthCheck: {type: tcp, interval: 1s, fastInterval: 1s}
    connect: {timeout: 5s}
    holdFor: 3s
    slowStart: 0s
    passiveHealthCheck: {maxFailedAttempts: 0}
    transport: {idleTimeout: 50s}
entryPoints:
  api: {address: '0.0.0.0:8443', transport: {idleTimeout: 50s}}
tcp:
  services:
    control-plane:
      loadBalancer:
        servers:
          - {address: 'cp1:6443'}
          - {address: 'cp2:6443'}
          - {address: 'cp3:6443'}
        healthCheck: {type: http, path: /readyz, tls: {insecureSkipVerify: true}, fastInterval: 2s, timeout: 2s}
        connect: {timeout: 5s}
        holdFor: 3s
        slowStart: 0s
        passiveHealthCheck: {maxFailedAttempts: 0}
  routers:
    control-plane: {entryPoints: [api], rule: HostSNI(`*`), service: control-plane}
accessLog:
  format: haproxy
  skipEmpty: true
  syslog: {address: 'unix:/run/lab/syslog', tag: haproxy}
