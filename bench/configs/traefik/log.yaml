http:
  routers:
    all: { entryPoints: [bench], rule: "PathPrefix(`/`)", service: origin }
{{template "origin" .}}
