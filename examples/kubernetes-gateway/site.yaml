# A gateway, and a route to your service, here "site".
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: edge }
spec:
  gatewayClassName: weir
  listeners: [ { name: http, port: 80, protocol: HTTP } ]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: site }
spec:
  parentRefs: [ { name: edge } ]
  hostnames: [site.example.com]
  rules:
    - backendRefs: [ { name: site, port: 8080 } ]
