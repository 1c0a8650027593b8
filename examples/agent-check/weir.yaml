# A command checks each server, and an agent on the server sets its weight and state.
entryPoints:
  cache:
    address: ":6379"

tcp:
  routers:
    cache:
      rule: HostSNI(`*`)
      service: cache
  services:
    cache:
      loadBalancer:
        servers:
          - address: 10.0.0.1:6379
        healthCheck:
          command: [sh, -c, 'redis-cli -h "$WEIR_SERVER_ADDRESS" -p "$WEIR_SERVER_PORT" ping | grep PONG']
          interval: 2s
          timeout: 5s
          agent:
            port: 9777
