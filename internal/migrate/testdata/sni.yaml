entryPoints:
  tcp-443:
    address: 0.0.0.0:443
    transport: {idleTimeout: 10m, sniffTimeout: 30s, requireData: true, offlineTimeout: 10m}
    directTLS: true
tcp:
  services:
    apps:
      loadBalancer:
        servers:
          - {address: '127.0.1.1:8443'}
          - {address: '127.0.1.2:8443'}
        strategy: leastconn
        # A healthCheck would find a failed server before a client does.
        passiveHealthCheck: {maxFailedAttempts: 1}
        # With 0s, a server that returns gets its full share at once.
        slowStart: 0s
        connect: {timeout: 1s}
        serversTransport: {proxyProtocol: {version: 1}}
    other:
      loadBalancer: {servers: [{address: '127.0.1.3:8443'}], connect: {timeout: 1s}, serversTransport: {proxyProtocol: {version: 1}}}
  routers:
    apps: {entryPoints: [tcp-443], rule: HostSNI(`**.apps.example.com`), service: apps, tls: {passthrough: true}}
    other: {entryPoints: [tcp-443], rule: HostSNI(`*`), service: other}
engine:
  removedServers: keep
admin:
  # As with the original, ordinary users of this host cannot drain servers.
  othersReadOnly: true
