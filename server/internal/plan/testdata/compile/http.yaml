entryPoints:
  web:
    address: "127.0.0.1:8080"
    http: { redirections: { entryPoint: { to: secure, priority: 5 } } }
  secure:
    address: "127.0.0.1:8443"
    asDefault: true
    forwardedHeaders: { trustedIPs: ["10.0.0.0/8"] }
    transport: { keepAliveMaxRequests: 100, keepAliveMaxTime: 1h, respondingTimeouts: { readTimeout: 10s, writeTimeout: 20s, idleTimeout: 30s } }
    http:
      tls: {}
      middlewares: [office]
      maxHeaderBytes: 65536
      maxRequestBodyBytes: 1000000
      underscoreHeadersStrategy: reject
      encodedCharacters: { allowEncodedSlash: false, allowEncodedHash: false }
http:
  routers:
    shop: { rule: "Host(`shop.test`) && PathPrefix(`/api`)", middlewares: [strip, slow], service: app }
    shop.v2: { rule: "(Host(`shop.test`) || Host(`www.shop.test`)) && Path(`/v2`)", tls: { options: new }, service: both, priority: 1000 }
    inner: { rule: "Host(`inner.test`)", tls: { options: mutual }, service: ha }
    any: { rule: "HostRegexp(`^.+\\.shop\\.test$`) || Method(`GET`)", service: mirror }
    plain: { entryPoints: [web], rule: "PathPrefix(`/.well-known/`)", middlewares: [home], service: hrw }
  middlewares:
    office: { ipAllowList: { sourceRange: ["10.0.0.0/8", "2001:db8::/32"] } }
    strip: { stripPrefix: { prefixes: ["/api"] } }
    home: { addPrefix: { prefix: "/home" } }
    slow: { rateLimit: { average: 100, burst: 50, period: 1s } }
    up: { redirectScheme: { scheme: https, port: "8443", permanent: true } }
  serversTransports:
    old: { maxIdleConnsPerHost: 7, maxRequestsPerConn: 9, forwardingTimeouts: { dialTimeout: 1s, responseHeaderTimeout: 2s, idleConnTimeout: 3s } }
  services:
    app:
      loadBalancer:
        strategy: p2c
        servers:
          - { url: "http://10.0.0.1:8080", weight: 2, maxConnections: 100 }
          - { url: "http://10.0.0.2/base", preservePath: true, priority: 1 }
        sticky: { cookie: { name: weir, secure: true, httpOnly: true, sameSite: lax, maxAge: 60 } }
        healthCheck: { path: /healthz, interval: 3s, timeout: 500ms, headers: { X-Probe: "yes" } }
        passiveHealthCheck: { maxFailedAttempts: 3 }
        passHostHeader: false
        slowStart: 0s
        serversTransport: old
    safe:
      loadBalancer:
        servers: [ { url: "https://10.0.0.3" } ]
        serversTransport: { serverName: app.internal, insecureSkipVerify: true, minVersion: VersionTLS13, proxyProtocol: { version: 2 } }
    both: { weighted: { services: [ { name: app, weight: 3 }, { name: safe } ], sticky: { cookie: { name: which } } } }
    ha: { failover: { service: app, fallback: safe, errors: { status: ["500-504"], maxRequestBodyBytes: 1000 } } }
    mirror: { mirroring: { service: app, mirrors: [ { name: safe, percent: 10 } ], maxBodySize: 2000 } }
    hrw: { highestRandomWeight: { services: [ { name: app, weight: 1 }, { name: safe, weight: 2 } ] } }
tls:
  options:
    new: { minVersion: VersionTLS13 }
    mutual: { minVersion: VersionTLS13, sniStrict: true, alpnProtocols: [h2, http/1.1] }
