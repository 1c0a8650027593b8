global: { checkNewVersion: false, sendAnonymousUsage: false }
log: { level: ERROR }
api: { insecure: true, dashboard: false }
providers: { file: { filename: "{{.Config}}", watch: false } }
entryPoints:
  traefik: { address: "{{.Admin}}" }
  bench:
    address: "{{.Listen}}/{{.Network}}"
    udp: { timeout: 60s }
{{- if .HTTP3}}
    http3: {}
{{- end}}
{{- if eq .Shape "production"}}
accessLog: { format: json, filePath: "{{.Dir}}/access.log", bufferingSize: 100 }
metrics: { prometheus: {} }
{{- end}}
