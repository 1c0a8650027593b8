# Shared settings that keep the original's behavior where weir's defaults differ.
x-service: &service
  # Like HAProxy, sameServer retries a server that fails. Remove it to try another server at once.
  connect: {timeout: 1m, retries: 3, sameServer: 3}
  # With 0s, a server that returns gets its full share at once.
  slowStart: 0s
  # With 0 attempts, failed connections of clients never take a server out of use.
  passiveHealthCheck: {maxFailedAttempts: 0}
listen:
  db:
    <<: *service
    address: 0.0.0.0:5000
    servers: [{name: s1, address: '127.0.1.1:8080'}]
    healthCheck: {type: tcp, fastInterval: 2s, timeout: 2s, conclusive: true}
    onUnhealthy: close
    transport: {idleTimeout: 1h, offlineTimeout: 1h}
entryPoints:
  uploads:
    address: 0.0.0.0:80
    transport: {respondingTimeouts: {readTimeout: 1h, readHeaderTimeout: 1s, idleTimeout: 1s, streamIdleTimeout: 1h}}
    # HAProxy passes on any client's X-Forwarded-* headers, and adds none by itself.
    forwardedHeaders: {insecure: true, addNone: true}
    # HAProxy does not normalize paths. Remove rawPath to make rules for /a cover //a too.
    http: {rawPath: true}
http:
  services:
    uploads:
      loadBalancer:
        <<: *service
        servers: [{name: s1, url: 'http://127.0.1.1:8080'}]
        # Like HAProxy, sameServer retries a server that fails. Remove it to try another server at once.
        connect: {timeout: 1m, retries: 3, noResend: true, sameServer: 3}
  middlewares:
    forwarded:
      rules:
        request:
          - when: [{value: '{header.Proxy-Authorization}', any: line, regex: ^}]
            headers: {Proxy-Authorization: '{header.Proxy-Authorization}'}
  routers:
    uploads: {entryPoints: [uploads], rule: PathPrefix(`/`) || Method(`OPTIONS`), middlewares: [forwarded], service: uploads}
engine:
  removedServers: keep
admin:
  # The systemd service needs a drop-in to create a socket outside /run/weir.
  haproxySockets: [{path: /run/lab/haproxy.sock, level: admin, mode: "600"}]
  # As with the original, ordinary users of this host cannot drain servers.
  othersReadOnly: true
