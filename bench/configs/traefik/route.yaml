http:
  routers:
{{- range $h, $host := .Hosts}}{{range $p, $path := $.Paths}}
    r{{$h}}-{{$p}}: { entryPoints: [bench], rule: "Host(`{{$host}}`) && PathPrefix(`{{$path}}`)", service: origin }
{{- end}}{{end}}
{{template "origin" .}}
