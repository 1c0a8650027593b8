defaults: weir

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

providers:
  docker:
    exposedByDefault: false

http:
  routers:
    dashboard:
      rule: Host(`weir.{{ env "DOMAIN" | default "example.com" }}`)
      middlewares: [dashboard-login]
      service: dashboard
  middlewares:
    dashboard-login:
      basicAuth:
        usersFile: /etc/weir/dashboard.htpasswd
  services:
    dashboard:
      admin: {}
