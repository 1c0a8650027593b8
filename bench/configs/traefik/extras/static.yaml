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
{{- if .Proxied}}
    proxyProtocol: { trustedIPs: [127.0.0.0/8] }
{{- end}}
{{- if eq .Shape "log" "production"}}
accessLog: { format: json, filePath: "{{.Dir}}/access.log", bufferingSize: 100 }
{{- end}}
{{- if eq .Shape "production"}}
metrics: { prometheus: {} }
{{- end}}
