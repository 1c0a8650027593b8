log: { level: debug, format: json }
accessLog: { path: stderr, format: common }
admin: { address: "127.0.0.1:9902" }
engine: { loops: 3, maxConnections: 1000 }
entryPoints:
  secure:
    address: "[::]:8443"
    asDefault: true
    proxyProtocol: { trustedIPs: ["10.0.0.0/8"], require: true }
    transport: { sniffTimeout: 5s, idleTimeout: 1m, lifeCycle: { requestAcceptGraceTimeout: 2s, graceTimeOut: 20s } }
    maxConnections: 500
  range: { address: "127.0.0.1:30000-30002", proxyProtocol: { insecure: true } }
tcp:
  routers:
    pass: { rule: "HostSNI(`db.example.com`)", tls: { passthrough: true }, service: db }
    redis: { rule: "HostSNI(`*.cache.example.com`) && ALPN(`redis`)", tls: {}, middlewares: [office, calm, slow], service: split }
    mutual: { rule: "HostSNI(`m.example.com`)", tls: { options: mutual }, service: ha, priority: 7 }
    plain: { entryPoints: [range], rule: "HostSNI(`*`)", service: db }
  middlewares:
    office: { ipAllowList: { sourceRange: ["10.0.0.0/8", "2001:db8::/32"] } }
    calm: { inFlightConn: { amount: 20 } }
    slow: { rateLimit: { average: 100, burst: 50, period: 1s } }
  serversTransports:
    v1: { proxyProtocol: { version: 1 } }
  services:
    db:
      loadBalancer:
        strategy: maglev
        hashKey: sni
        servers:
          - { address: "10.0.0.1:5432", weight: 2 }
          - { address: "[::ffff:10.0.0.2]:5432", maxConnections: 500, priority: 1 }
        healthCheck: { type: postgres, user: probe, database: app, interval: 3s, timeout: 500ms, fall: 4, rise: 3 }
        passiveHealthCheck: { maxFailedAttempts: 3, failureWindow: 20s, ejectionTime: 30s, maxEjectionPercent: 10 }
        onUnhealthy: close
        slowStart: 0s
        panicThreshold: 20
        connect: { timeout: 1s, retries: 5 }
        queue: { limit: 9, timeout: 2s }
        serversTransport: v1
    web:
      loadBalancer:
        servers: [ { address: "10.0.0.3:80" } ]
        serversTransport: { proxyProtocol: { version: 2 } }
        healthCheck: { type: http, port: 8008, scheme: https, path: /primary, method: HEAD, hostname: p.example.com, status: 204, headers: { X-Probe: "yes" } }
    echo:
      loadBalancer:
        servers: [ { address: "10.0.0.4:7" } ]
        healthCheck: { type: tls, hostname: e.example.com, send: "ping\\r\\n", expect: "hex:70 6f 6e 67", fastInterval: 100ms, unhealthyInterval: 9s, jitter: 0 }
    split: { weighted: { services: [ { name: web, weight: 3 }, { name: echo } ] } }
    ha: { failover: { service: split, fallback: db } }
tls:
  options:
    mutual: { minVersion: VersionTLS13, sniStrict: true, alpnProtocols: [h2, foo], curvePreferences: [X25519, CurveP256] }
    default: { maxVersion: VersionTLS12, cipherSuites: [TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256] }
