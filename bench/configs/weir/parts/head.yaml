# One loop for one CPU. Limits, timeouts and passive health checks have their
# defaults; the access log and health checks are off by default.
log: { level: warn }
admin: { address: "{{.Admin}}" }
engine: { loops: {{.Loops}} }
entryPoints:
  bench: { address: "{{.Listen}}{{if eq .Network "udp"}}/udp", udp: { timeout: 60s, maxSessions: 65536, maxSessionsPerSource: 65536 }{{else}}"{{end}}{{if .HTTP3}}, http3: {}{{end}} }
