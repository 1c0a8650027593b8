# Shared settings that keep the original's behavior where weir's defaults differ.
x-service: &service
  onUnhealthy: close
  # Like HAProxy, sameServer retries a server that fails. Remove it to try another server at once.
  connect: {timeout: 4s, sameServer: 2}
  queue: {timeout: 4s}
  # With 0s, a server that returns gets its full share at once.
  slowStart: 0s
  # With 0 attempts, failed connections of clients never take a server out of use.
  passiveHealthCheck: {maxFailedAttempts: 0}
  transport: {idleTimeout: 20m, offlineTimeout: 20m}
listen:
  writer:
    <<: *service
    address: 0.0.0.0:5000
    servers:
      - {name: pg1, address: '127.0.1.1:5432', maxConnections: 20}
      - {name: pg2, address: '127.0.1.2:5432', maxConnections: 20}
      - {name: pg3, address: '127.0.1.3:5432', maxConnections: 20}
    # For Patroni, {type: patroni, role: primary} follows a switchover sooner.
    healthCheck:
      type: http
      method: OPTIONS
      path: /primary
      httpVersion: HTTP/1.0
      noDefaultHeaders: true
      status: 200
      port: 8008
      interval: 3s
      fastInterval: 3s
      timeout: 5s
      conclusive: true
  readers:
    <<: *service
    address: 0.0.0.0:5001
    servers:
      - {name: pg1, address: '127.0.1.1:5432', maxConnections: 20}
      - {name: pg2, address: '127.0.1.2:5432', maxConnections: 20}
      - {name: pg3, address: '127.0.1.3:5432', maxConnections: 20}
    # For Patroni, consider {type: patroni, role: replica}.
    healthCheck:
      type: http
      path: /replica?lag=4MB
      httpVersion: HTTP/1.0
      noDefaultHeaders: true
      port: 8008
      interval: 3s
      fastInterval: 3s
      timeout: 5s
      conclusive: true
entryPoints:
  status: {address: '0.0.0.0:7000', http: {rawPath: true}}
http:
  services:
    stats: {admin: {serves: haproxyStats}}
  routers:
    status: {entryPoints: [status], rule: PathPrefix(`/`), service: stats}
engine:
  removedServers: keep
  maxConnections: 200
  whenFull: wait
admin:
  # The systemd service needs a drop-in to create a socket outside /run/weir.
  haproxySockets: [{path: /run/lab/haproxy.sock, level: admin}]
  # As with the original, ordinary users of this host cannot drain servers.
  othersReadOnly: true
