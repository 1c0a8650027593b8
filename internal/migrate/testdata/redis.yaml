# Shared settings that keep the original's behavior where weir's defaults differ.
x-service: &service
  # Like HAProxy, sameServer retries a server that fails. Remove it to try another server at once.
  connect: {timeout: 3s, retries: 3, sameServer: 3}
  # With 0s, a server that returns gets its full share at once.
  slowStart: 0s
  # With 0 attempts, failed connections of clients never take a server out of use.
  passiveHealthCheck: {maxFailedAttempts: 0}
  transport: {idleTimeout: 2h, offlineTimeout: 2h}
listen:
  cache:
    <<: *service
    address: 0.0.0.0:6380
    servers:
      - {name: r1, address: '127.0.1.1:6379'}
      - {name: r2, address: '127.0.1.2:6379'}
    # {type: redis, role: primary} also prevents two masters from getting clients.
    healthCheck:
      type: tcp
      steps:
        - {send: AUTH example\r\n, expect: +OK}
        - {send: INFO replication\r\n, expect: 'role:master'}
        - {send: QUIT\r\n, expect: +OK}
      expectWithin: 16384
      interval: 1s
      fastInterval: 1s
  amqp:
    <<: *service
    address: 0.0.0.0:5673
    servers: [{name: mq, address: '127.0.1.1:5672'}]
    healthCheck: {type: tcp, interval: 5s, fastInterval: 5s, timeout: 5s}
    transport: {idleTimeout: 2h}
engine:
  removedServers: keep
admin:
  # As with the original, ordinary users of this host cannot drain servers.
  othersReadOnly: true
