listen:
  mqtt:
    address: 0.0.0.0:8883
    tls: {}
    servers: [{name: broker, address: '127.0.1.1:1883'}]
    healthCheck: {type: tcp, fastInterval: 2s, timeout: 2s}
    connect: {timeout: 5s}
    holdFor: 3s
    slowStart: 0s
    passiveHealthCheck: {maxFailedAttempts: 0}
    transport: {idleTimeout: 1m}
entryPoints:
  web:
    address: 0.0.0.0:80
    transport: {respondingTimeouts: {idleTimeout: 1m, streamIdleTimeout: 1m}}
    # HAProxy passes on any client's X-Forwarded-* headers. Consider trustedIPs.
    forwardedHeaders: {insecure: true}
    http: {sanitizePath: false}
  web-443:
    address: 0.0.0.0:443
    transport: {respondingTimeouts: {idleTimeout: 1m, streamIdleTimeout: 1m}}
    # HAProxy passes on any client's X-Forwarded-* headers. Consider trustedIPs.
    forwardedHeaders: {insecure: true}
    http: {sanitizePath: false}
http:
  middlewares:
    web-rules: {rules: {request: [{redirect: 'https://{hostPort}{uri}', status: 301}]}}
  services:
    unavailable: {reply: {status: 503}}
    assets:
      loadBalancer:
        servers: [{name: files, url: 'http://127.0.1.3:8080'}]
        healthCheck: {type: tcp, fastInterval: 2s, timeout: 2s}
        connect: {timeout: 5s}
        holdFor: 3s
        slowStart: 0s
        passiveHealthCheck: {maxFailedAttempts: 0}
    app:
      loadBalancer:
        servers:
          - {name: app1, url: 'http://127.0.1.1:8080'}
          - {name: app2, url: 'http://127.0.1.2:8080'}
        sticky: {cookie: {name: NODE, key: 3aa47b8c46e18ac7fbb1fdd1}}
        healthCheck: {type: http, path: /, followRedirects: false, fastInterval: 2s, timeout: 2s}
        connect: {timeout: 5s}
        holdFor: 3s
        slowStart: 0s
        passiveHealthCheck: {maxFailedAttempts: 0}
  routers:
    web: {entryPoints: [web], rule: PathPrefix(`/`), middlewares: [web-rules], service: unavailable}
    web-443-assets: {entryPoints: [web-443], rule: PathPrefix(`/assets`), service: assets, priority: 2, tls: {}}
    web-443-app: {entryPoints: [web-443], rule: PathPrefix(`/`), service: app, priority: 1, tls: {}}
tls:
  certificates: [{certFile: /run/lab/site.pem, keyFile: /run/lab/site.pem}]
