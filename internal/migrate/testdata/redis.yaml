listen:
  cache:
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
      interval: 1s
      fastInterval: 1s
    <<: &defaults
      connect: {timeout: 3s, retries: 3}
      holdFor: 3s
      slowStart: 0s
      passiveHealthCheck: {maxFailedAttempts: 0}
      transport: {idleTimeout: 2h}
  amqp:
    address: 0.0.0.0:5673
    servers: [{name: mq, address: '127.0.1.1:5672'}]
    healthCheck: {type: tcp, interval: 5s, fastInterval: 5s, timeout: 5s}
    <<: *defaults
