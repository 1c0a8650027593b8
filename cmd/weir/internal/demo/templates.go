package demo

// configTemplate is the configuration of a node. Users read and edit the result.
const configTemplate = `# The configuration of "weir demo". Changes are loaded when the file is saved.
admin: { address: "{{.Admin}}" }
{{- if gt (len .Nodes) 1}}
engine: { loops: 1 }
cluster:
  name: demo
  node: {{.Name}}
  bind: "{{.Gossip}}"
  join: [ {{range $i, $n := .Nodes}}{{if $i}}, {{end}}"{{$n.Gossip}}"{{end}} ]
  keyFile: {{.Dir}}/cluster.key
  stateFile: {{.Dir}}/{{.Name}}.json
{{- end}}

entryPoints:
  echo:    { address: "{{.Echo}}" }
  greeter: { address: "{{.Greeter}}" }
  web:     { address: "{{.Web}}" }
  secure:  { address: "{{.Secure}}" }
  datagrams: { address: "{{.Datagrams}}/udp", udp: { timeout: 10s }, transport: { lifeCycle: { graceTimeOut: 1s } } }

tcp:
  routers:
    echo:    { entryPoints: [echo], rule: "HostSNI(` + "`*`" + `)", service: echo }
    greeter: { entryPoints: [greeter], rule: "HostSNI(` + "`*`" + `)", service: greeter }
    # TLS passthrough: routed by server name (SNI), not decrypted.
    shop:    { entryPoints: [secure], rule: "HostSNI(` + "`shop.weir.test`" + `)", tls: { passthrough: true }, service: shop }
    blog:    { entryPoints: [secure], rule: "HostSNI(` + "`blog.weir.test`" + `)", tls: { passthrough: true }, service: blog }
    # TLS termination: the connection to the server is plaintext.
    app:     { entryPoints: [secure], rule: "HostSNI(` + "`app.weir.test`" + `)", tls: {}, service: app }

  services:
    echo:
      loadBalancer:
        servers: [ { address: "{{.EchoA}}", weight: 2 }, { address: "{{.EchoB}}" } ]
        healthCheck: { interval: 1s }
    greeter: { loadBalancer: { servers: [ { address: "{{.Hello}}" } ], healthCheck: { expect: "hello" } } }
    shop:    { loadBalancer: { servers: [ { address: "{{.Shop}}" } ], healthCheck: { type: tls } } }
    blog:    { loadBalancer: { servers: [ { address: "{{.Blog}}" } ], healthCheck: { type: tls } } }
    app:     { loadBalancer: { servers: [ { address: "{{.App}}" } ], healthCheck: { type: http, path: /health } } }

udp:
  routers:
    datagrams: { entryPoints: [datagrams], service: datagrams }

  services:
    datagrams:
      loadBalancer:
        servers: [ { address: "{{.DatagramA}}" }, { address: "{{.DatagramB}}" } ]
        # A server is up if it responds. ICMP errors caused by clients also mark it down.
        healthCheck: { type: udp, send: "ping", expect: "ping", interval: 1s }

http:
  routers:
    pages:        { entryPoints: [web], rule: "Host(` + "`site.weir.test`" + `)", service: pages }
    api:          { entryPoints: [web], rule: "Host(` + "`site.weir.test`" + `) && PathPrefix(` + "`/api`" + `)", service: api }
    cart:         { entryPoints: [web], rule: "PathPrefix(` + "`/cart`" + `)", service: cart }
    few:
      entryPoints: [web]
      rule: "Host(` + "`site.weir.test`" + `) && PathPrefix(` + "`/few`" + `)"
      middlewares: [few, strip]
      service: pages
    # HTTPS shares the port with the TCP routers above, which take precedence.
    secure-pages: { entryPoints: [secure], rule: "Host(` + "`site.weir.test`" + `)", tls: {}, service: pages }
    secure-api:   { entryPoints: [secure], rule: "Host(` + "`site.weir.test`" + `) && PathPrefix(` + "`/api`" + `)", tls: {}, service: api }

  middlewares:
    few:   { rateLimit: { average: 1, period: 10s, burst: 2 } }
    strip: { stripPrefix: { prefixes: [/few] } }

  services:
    pages:
      loadBalancer:
        servers: [ { url: "http://{{.PageA}}" }, { url: "http://{{.PageB}}" } ]
        healthCheck: { path: /health, interval: 1s }
    cart:
      loadBalancer:
        servers: [ { url: "http://{{.CartA}}" }, { url: "http://{{.CartB}}" } ]
        healthCheck: { path: /health, interval: 1s }
    api: { loadBalancer: { servers: [ { url: "http://{{.API}}" } ], healthCheck: { path: /health } } }

tls:
  certificates:
    - { certFile: "{{.AppCert}}", keyFile: "{{.AppCert}}" }
    - { certFile: "{{.SiteCert}}", keyFile: "{{.SiteCert}}" }
`

// guideTemplate lists the commands to try.
const guideTemplate = `
weir is running on loopback. Try these commands in another terminal:

  TCP, weighted round robin over two servers:
    for i in 1 2 3; do echo hi | nc -N {{.EchoHost}} {{.EchoPort}}; done
      alpha and beta return "hi", alpha two times of three

  A protocol in which the server speaks first:
    nc -N {{.EchoHost}} {{.GreetPort}} </dev/null
      hello, you came through weir

  TLS passthrough by server name, to servers with their own certificates:
    curl --cacert {{.CA}} --resolve shop.weir.test:{{.SecurePort}}:127.0.0.1 https://shop.weir.test:{{.SecurePort}}/
    curl --cacert {{.CA}} --resolve blog.weir.test:{{.SecurePort}}:127.0.0.1 https://blog.weir.test:{{.SecurePort}}/
      shop responds, then blog
    openssl s_client -connect {{.Secure}} -servername shop.weir.test </dev/null 2>/dev/null | openssl x509 -noout -subject
      the certificate of shop, not of weir

  TLS termination:
    curl --cacert {{.CA}} --resolve app.weir.test:{{.SecurePort}}:127.0.0.1 https://app.weir.test:{{.SecurePort}}/
      app responds, over plain TCP

  UDP, balanced by client: the second client gets the other server:
    for i in 1 2; do echo hi | nc -u -w 1 {{.DatagramHost}} {{.DatagramPort}}; done
      epsilon and zeta return "hi"

  HTTP, balanced by request, even on one connection:
    curl -H 'Host: site.weir.test' http://{{.Web}}/ http://{{.Web}}/
      gamma and delta respond in turn

  HTTP, routed by path:
    curl -H 'Host: site.weir.test' http://{{.Web}}/api/items
      api responds

  Middlewares, here a rate limit of one request in 10 seconds with a burst of two:
    curl -i -H 'Host: site.weir.test' http://{{.Web}}/few http://{{.Web}}/few http://{{.Web}}/few
      two responses, then 429 Too Many Requests

  HTTPS, on the same port as TLS passthrough:
    curl --cacert {{.CA}} --resolve site.weir.test:{{.SecurePort}}:127.0.0.1 https://site.weir.test:{{.SecurePort}}/
      gamma or delta responds

  HTTP/2, enabled by default:
    curl -i --cacert {{.CA}} --resolve site.weir.test:{{.SecurePort}}:127.0.0.1 https://site.weir.test:{{.SecurePort}}/api/items
      HTTP/2 200

  Show which router matches a request, without sending it:
    {{$.Weir}} routers test -c {{.Config}} http://site.weir.test/api/items
      router api, service api, and how the other rules evaluate

  An unknown host:
    curl -i -H 'Host: else.weir.test' http://{{.Web}}/
      404 Not Found

  An unknown server name gets the default certificate:
    curl -i -k --resolve else.weir.test:{{.SecurePort}}:127.0.0.1 https://else.weir.test:{{.SecurePort}}/
      404 Not Found

  Metrics:
    curl http://{{.Admin}}/metrics
      metrics by entrypoint, service and server

  Reload: edit {{.Config}} and save. Open connections continue.
{{if gt (len .Nodes) 1}}
The commands above use {{.Name}}, one of {{len .Nodes}} nodes of a cluster:

  List the nodes and compare their configurations:
    {{$.Weir}} cluster nodes --admin {{.Admin}}

  Kill the server alpha. All nodes mark it down:
    kill -9 {{.EchoProcess}}
{{- range .Nodes}}
    {{$.Weir}} servers --service echo --admin {{.Admin}}
{{- end}}
      {{.EchoA}} is down on all nodes, with the reason

  Start it again, in the foreground:
    {{$.Weir}} demo server --echo alpha {{.EchoA}}

  Drain a server through one node. It is drained on all, until you undo it:
{{- with index .Nodes 1}}
    {{$.Weir}} drain echo {{.EchoB}} --admin {{.Admin}}
      drained, acked {{len .Nodes}}/{{len .Nodes}}
{{- end}}
    {{$.Weir}} overrides --admin {{.Admin}}
    {{$.Weir}} undrain echo {{.EchoB}} --admin {{.Admin}}
{{end}}
The demo sends traffic to the service cart, and stops its server green after two seconds:

  See the failure and its cause. Requests continue to succeed on the server blue:
    {{$.Weir}} status --admin {{.Admin}}
    {{$.Weir}} servers --admin {{.Admin}}
    {{$.Weir}} top --admin {{.Admin}}

  Start green again:
    {{$.Weir}} demo server green {{.CartB}}

Open the dashboard at http://{{.Admin}}/

Ctrl-C ends the demo.

`
