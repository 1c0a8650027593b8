listen:
  galera:
    address: 127.0.0.1:3306
    servers:
      - {name: db1, address: '127.0.1.1:3307'}
      - {name: db2, address: '127.0.1.2:3307', priority: 1}
      - {name: db3, address: '127.0.1.3:3307', priority: 2}
    activeStandby: true
    # For Galera, {type: mysql, role: primary} needs no script on the servers.
    healthCheck:
      type: http
      method: OPTIONS
      httpVersion: HTTP/1.0
      noDefaultHeaders: true
      port: 9200
      interval: 1s
      fastInterval: 1s
      conclusive: true
    onUnhealthy: close
    connect: {timeout: 5s, retries: 3}
    # With 0s, a server that returns gets its full share at once.
    slowStart: 0s
    # With 0 attempts, failed connections of clients never take a server out of use.
    passiveHealthCheck: {maxFailedAttempts: 0}
    transport: {idleTimeout: 1h30m, offlineTimeout: 1h30m}
engine:
  removedServers: keep
admin:
  # As with the original, ordinary users of this host cannot drain servers.
  othersReadOnly: true
