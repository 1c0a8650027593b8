tls:
  certificates: [ { certFile: "{{.Cert}}", keyFile: "{{.Key}}" } ]
http:
  routers:
    all: { entryPoints: [bench], rule: "PathPrefix(`/`)", tls: {}, service: origin, middlewares: [allow, moved, headers, prefix, compress] }
  middlewares:
    allow: { ipAllowList: { sourceRange: [127.0.0.0/8] } }
    moved: { redirectRegex: { regex: "^https://old\\.", replacement: "https://www." } }
    headers: { headers: { customRequestHeaders: { X-Bench: "yes" }, frameDeny: true, stsSeconds: 31536000 } }
    prefix: { addPrefix: { prefix: /app } }
    compress: { compress: {} }
{{template "origin" .}}
