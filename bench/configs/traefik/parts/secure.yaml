tls:
  certificates: [ { certFile: "{{.Cert}}", keyFile: "{{.Key}}" } ]
http:
  routers:
    all: { entryPoints: [bench], rule: "PathPrefix(`/`)", tls: {}, service: origin }
{{template "origin" .}}
