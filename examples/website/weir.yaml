# A website with certificates from Let's Encrypt. Requests to port 80 are redirected to HTTPS.
entryPoints:
  web:
    address: ":80"
    http:
      redirections:
        entryPoint:
          to: websecure
  websecure:
    address: ":443"
    asDefault: true
    http:
      tls:
        certResolver: letsencrypt

certificatesResolvers:
  letsencrypt:
    acme:
      httpChallenge:
        entryPoint: web

http:
  routers:
    shop:
      rule: Host(`shop.example.com`)
      middlewares: [compress]
      service: shop
    api:
      rule: Host(`shop.example.com`) && PathPrefix(`/api`)
      middlewares: [rate-limit]
      service: api

  middlewares:
    compress:
      compress: {}
    rate-limit:
      rateLimit:
        average: 100 # requests per second for each client
        burst: 200

  services:
    shop:
      loadBalancer:
        servers:
          - url: http://10.0.0.1:8080
          - url: http://10.0.0.2:8080
        healthCheck:
          path: /healthz
        sticky:
          cookie:
            name: server
            httpOnly: true
            secure: true
    api:
      loadBalancer:
        servers:
          - url: http://10.0.0.3:8080
        healthCheck:
          path: /healthz
