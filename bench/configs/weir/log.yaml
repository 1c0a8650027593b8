{{template "head" .}}

http:
  routers:
    all: { entryPoints: [bench], rule: "PathPrefix(`/`)", service: origin }
{{template "origin" .}}

accessLog: { format: json, path: "{{.Dir}}/access.log" }
