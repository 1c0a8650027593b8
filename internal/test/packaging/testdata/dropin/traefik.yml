global:
  checkNewVersion: false
entryPoints:
  web:
    address: ":80"
  file:
    address: ":443"
providers:
  docker:
    exposedByDefault: false
certificatesResolvers:
  le:
    acme:
      email: ops@example.com
      caServer: https://pebble:14000/dir
      caCertificates: [/ca.pem]
      httpChallenge:
        entryPoint: web
ping: {}
