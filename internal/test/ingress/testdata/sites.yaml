# Each entry is the host NAME.shop.test, which the checks call HOST. See world.check for their syntax.
#
#   annotations, paths, tls, namespace   an Ingress; a path may name its Service, and the default is "/ main"
#   more                                 newer Ingresses for the same host
#   server, location                     what the annotations mean in nginx's configuration; snippets need nothing here
#   weirOnly                             why nginx does not run the checks
#   full                                 only kubernetesIngressNGINX runs the checks

defaults:
  location: proxy_set_header X-Request-ID $request_id;
  paths: [/, /img other]
  checks: |
    / => main / | >X-Request-Id: * | !X-Request-Id: * | !Strict-Transport-Security: *
    https://HOST/img2 => other /img2
full-defaults:
  weirOnly: ingress-nginx uses Lua
  full: true
  checks: |
    https://HOST/ | Proxy: a => Strict-Transport-Security: max-age=31536000; includeSubDomains | !>Proxy: *
    POST / | Size: 1048577 => 413
    POST / | Size: 1000 | Chunked: yes => >Content-Length: 1000
    / | X-Request-Id: abc => >X-Request-Id: abc
    / | Send-X-Accel-Redirect: /a => !X-Accel-Redirect: *
buffering:
  annotations: {proxy-request-buffering: "on", proxy-body-size: "0"}
  location: client_max_body_size 0;
  more:
    - annotations: {proxy-request-buffering: "off"}
      paths: [/streamed]
      location: proxy_request_buffering off;
  checks: |
    POST / | Size: 1500000 | Chunked: yes => >Content-Length: 1500000
    POST /streamed | Size: 100000 | Chunked: yes => main /streamed | !>Content-Length: *
targets:
  full: true
  paths: [/, /app/ other, /both/ other, /both]
  checks: |
    /list?ids=1;2 => main /list?ids=1;2
    /resize/https://a.test//b => main /resize/https://a.test//b
    /app?a => 301 | Location: http://HOST/app/?a
    /apple => main *
    /both => main *
slash:
  paths: [/, /adm]
  more:
    - annotations: {auth-type: basic, auth-secret: users}
      paths: [/admin/, /a/b/]
      location: auth_basic a; auth_basic_user_file %USERS;
  checks: |
    /admin => 301 | Location: http://HOST/admin/
    //admin => 301
    /a%2Fb => 301
    /admin/ => 401
    //admin/ => 401
    /a//b/ => 401
"*.wild":
  checks: http://a.wild.shop.test/ => main /
api.wild:
  full: true
  paths: [/v1 other]
  checks: |
    /v1 => other /v1
    /v2 => 404
https:
  weirOnly: ingress-nginx uses Lua
  tls: true
  annotations: {auth-type: basic, auth-secret: users}
  paths: [/, /.well-known/acme-challenge/token other]
  more:
    - {paths: [/plain], annotations: {ssl-redirect: "false", enable-access-log: "false"}}
    - {paths: [/api other]}
  checks: |
    /a?b => 308 | Location: https://HOST/a?b
    https://HOST/ => 401 | certificate [*.shop.test]
    /.well-known/acme-challenge/token => other *
    /.well-known/acme-challenge/token/../../../a => 308
    /plain => 200
    /api => 308
    https://HOST/api => other /api
forced:
  weirOnly: ingress-nginx uses Lua
  annotations: {force-ssl-redirect: "true", from-to-www-redirect: "true"}
  checks: |
    / => 308
    http://www.HOST/a?b => 308 | Location: http://HOST/a?b
    http://www.HOST:81/ => Location: http://HOST:81/
redirects:
  annotations:
    {permanent-redirect: https://new.test$request_uri, permanent-redirect-code: "308", app-root: /app,
     server-alias: alias.shop.test}
  paths: [/old]
  server: server_name alias.shop.test; if ($uri = /) { return 302 $scheme://$http_host/app; }
  location: return 308 https://new.test$request_uri;
  more:
    - annotations: {temporal-redirect: /$arg_to, temporal-redirect-code: "307"}
      paths: [/go]
      location: return 307 /$arg_to;
  checks: |
    /old%20a?b=c&d => 308 | Location: https://new.test/old%20a?b=c&d
    https://alias.shop.test/old => 308
    /go?to=a => 307 | Location: http://HOST/a
    / => 302 | Location: http://HOST/app
    /else => 404
rewrite:
  annotations:
    {rewrite-target: /$2, x-forwarded-prefix: /$1, upstream-vhost: "$service_name.$namespace.svc:$service_port"}
  paths: ["/(app)(?:/|$)(.*)", /none]
  location: proxy_set_header X-Forwarded-Prefix /$1;
  more:
    - {paths: [/old/(.*)], annotations: {rewrite-target: https://new.test/$1}}
    - {paths: [/find/(.*)], annotations: {rewrite-target: "/$host/search?q=$1"}}
  checks: |
    /app/a%20b?c=1 => main /a%20b?c=1 | >X-Forwarded-Prefix: /app | >Host: main.shop.svc:80
    /APP => main /
    /none/a => main /
    /old/p?q => 302 | Location: https://new.test/p?q
    /find/a%26b?c => main /HOST/search?q=a%26b&c
lookahead:
  annotations: {use-regex: "true"}
  paths: ["/app/((?!admin|api).*)", / other]
  checks: |
    /app/a => main *
    /app/API/a => other *
responses:
  annotations:
    {proxy-redirect-from: "http://inner/", proxy-redirect-to: https://$host/app/, proxy-cookie-domain: inner $host,
     proxy-cookie-path: '/ "/app/"', custom-headers: shop/headers}
  location: |
    proxy_redirect http://inner/ https://$host/app/; proxy_cookie_domain inner $host; proxy_cookie_path / /app/;
    add_header X-Shared $host always;
  checks: |
    / | Send-Location: http://inner/a?b => Location: https://HOST/app/a?b | X-Shared: HOST
    / | Send-Location: http://else/ => Location: http://else/
    / | Send-Refresh: 1; url=http://inner/a => Refresh: 1; url=https://HOST/app/a
    / | Send-Set-Cookie: path=/; Domain=INNER; Path=/a => Set-Cookie: path=/; Domain=HOST; Path=/app/a
cors:
  annotations:
    {enable-cors: "true", cors-allow-origin: "https://*.a.test", cors-allow-methods: PUT, cors-allow-headers: A,
     cors-expose-headers: B, cors-max-age: "5", cors-allow-credentials: "false"}
  location: |
    set $origin "";
    if ($http_origin ~* ^https://[a-z0-9-]+\.a\.test$) { set $origin $http_origin; }
    add_header Access-Control-Allow-Origin $origin; add_header Access-Control-Allow-Methods PUT;
    add_header Access-Control-Allow-Headers A; add_header Access-Control-Expose-Headers B;
    add_header Access-Control-Max-Age 5;
    if ($request_method = OPTIONS) { return 204; }
  checks: |
    OPTIONS / | Origin: https://b.a.test | Access-Control-Request-Method: PUT => 204 | Access-Control-Max-Age: 5
    / | Origin: https://b.a.test => Access-Control-Allow-Origin: https://b.a.test | Access-Control-Allow-Methods: PUT
    / | Origin: https://b.a.test => Access-Control-Allow-Headers: A | Access-Control-Expose-Headers: B
    / | Origin: https://b.a.test => !Access-Control-Allow-Credentials: *
    / | Origin: https://b.a.test.evil => 200 | !Access-Control-Allow-Origin: *
errors:
  annotations: {custom-http-errors: "503", default-backend: other}
  location: proxy_intercept_errors on; error_page 503 = @page;
  server: |
    location @page {
      proxy_set_header X-Code 503; proxy_set_header X-Original-URI $request_uri; proxy_set_header X-Format $http_accept;
      rewrite ^ / break; proxy_pass http://%OTHER;
    }
  checks: |
    /a | Status: 503 | Accept: a/b => 503 | other / | >X-Original-Uri: /a | >X-Format: a/b
    /a | Status: 500 => 500 | main /a
fallback:
  weirOnly: the controller selects the pods
  annotations: {default-backend: other, mirror-target: "http://%MIRROR$request_uri", mirror-request-body: "off"}
  paths: [/, /empty empty]
  checks: |
    / => main /
    /empty => other /empty

auth:
  annotations:
    auth-url: http://%LOGIN/check/$host
    auth-method: POST
    auth-signin: https://login.test/?to=$scheme://$host$uri
    auth-signin-redirect-param: to
    auth-request-redirect: /back
    auth-response-headers: Remote-User, Seen
    auth-proxy-set-headers: headers
    auth-snippet: proxy_set_header X-Extra $arg_a$request_uri;
    auth-always-set-cookie: "true"
    enable-global-auth: "false"
    configuration-snippet: auth_request_set $user $upstream_http_remote_user; proxy_set_header X-User $user;
  server: |
    location = /_auth {
      internal; proxy_method POST; proxy_pass_request_body off; proxy_pass http://%LOGIN/check/$host;
      proxy_set_header X-Original-URL $scheme://$http_host$request_uri; proxy_set_header X-Shared $host;
      proxy_set_header X-Original-Method $request_method; proxy_set_header X-Auth-Request-Redirect /back;
      proxy_set_header X-Extra $arg_a$request_uri;
    }
    location @signin { return 302 https://login.test/?to=$scheme://$host$uri; }
  location: |
    auth_request /_auth; error_page 401 = @signin;
    auth_request_set $cookie $upstream_http_set_cookie; add_header Set-Cookie $cookie always;
    auth_request_set $seen $upstream_http_seen; proxy_set_header Seen $seen; proxy_set_header Remote-User $user;
  checks: |
    /a => 302 | Location: https://login.test/?to=http://HOST/a
    / | Cookie: session=1 | Remote-User: bob => >Remote-User: ann | !>Remote-User: bob | >X-User: ann
    / | Cookie: session=1 | Status: 404 => Set-Cookie: session=2 | >Seen: POST /check/HOST
    /a?b | Cookie: session=1 | Show: X-Original-URL | X-Original-URL: /c => >Seen: http://HOST/a?b
    DELETE / | Cookie: session=1 | Show: X-Original-Method => >Seen: DELETE
    / | Cookie: session=1 | Show: X-Auth-Request-Redirect => >Seen: /back
    / | Cookie: session=1 | Show: X-Shared => >Seen: HOST
    /a | Cookie: session=1 | Show: X-Extra => >Seen: /a
    / | Login-Status: 204 | X-User: bob => 200 | !>X-User: *
    / | Login-Status: 403 => 403
auth-status:
  full: true
  annotations: {auth-url: "http://%LOGIN/", auth-snippet: "if ($request_method = OPTIONS) { return 202; }"}
  server: location = /_auth { internal; if ($request_method = OPTIONS) { return 202; } proxy_pass http://%LOGIN/; }
  location: auth_request /_auth;
  checks: |
    / => 401 | !Seen: *
    / | Login-Status: 302 => 500
    OPTIONS / => 200
oauth2-proxy:
  weirOnly: $escaped_request_uri needs a module
  annotations:
    auth-url: http://%LOGIN/oauth2/auth
    auth-signin: https://$host/oauth2/start?rd=$escaped_request_uri
    auth-response-headers: Remote-User
  more: [{paths: [/oauth2 login]}]
  checks: |
    /a?b&c => Location: https://HOST/oauth2/start?rd=%2Fa%3Fb%26c
authelia:
  weirOnly: $escaped_request_uri needs a module
  annotations:
    auth-method: GET
    auth-url: http://%LOGIN/api/authz/auth-request
    auth-signin: https://portal.shop.test?rm=$request_method
    auth-response-headers: Remote-User,Remote-Name,Remote-Groups,Remote-Email
  checks: |
    /a => Location: https://portal.shop.test?rm=GET&rd=http://HOST%2Fa
portal:
  paths: [/ login]
  checks: / => 401
access:
  annotations:
    {auth-type: basic, auth-secret: map, auth-secret-type: auth-map, auth-realm: Shop, satisfy: any,
     whitelist-source-range: 192.0.2.0/24}
  location: satisfy any; allow 192.0.2.0/24; deny all; auth_basic Shop; auth_basic_user_file %USERS;
  more:
    - annotations: {auth-type: basic, auth-secret: users, satisfy: any, allowlist-source-range: 127.0.0.0/8}
      paths: [/office]
      location: satisfy any; allow 127.0.0.0/8; deny all; auth_basic a; auth_basic_user_file %USERS;
    - annotations: {auth-type: basic, auth-secret: users, configuration-snippet: satisfy any; allow 192.0.2.1;}
      paths: [/snippet]
      location: auth_basic a; auth_basic_user_file %USERS;
    - {annotations: {denylist-source-range: 127.0.0.1}, paths: [/denied], location: deny 127.0.0.1;}
    - {annotations: {proxy-body-size: 1k}, paths: [/small], location: client_max_body_size 1k;}
    - {annotations: {configuration-snippet: client_max_body_size 2k;}, paths: [/large]}
  checks: |
    / => 401 | Www-Authenticate: Basic realm="Shop"
    / | %PASSWORD => 200
    /office => 200
    /snippet => 401
    /snippet | %PASSWORD => 200
    /denied => 403
    POST /small | Size: 1024 => 200
    POST /small | Size: 1025 => 413
    POST /large | Size: 2049 => 413
limits:
  weirOnly: nginx responds with 503
  annotations: {limit-rpm: "1", limit-burst-multiplier: "1", limit-whitelist: 192.0.2.1}
  more:
    - paths: [/exempt]
      annotations:
        {limit-rps: "1", limit-rpm: "1", limit-connections: "1", limit-burst-multiplier: "1", limit-allowlist: 127.0.0.1}
  checks: |
    / => 200
    / => 429
    /exempt => 200
    /exempt => 200
mtls:
  annotations:
    {auth-tls-secret: shop/ca, auth-tls-verify-depth: "1", auth-tls-match-cn: CN=ann,
     auth-tls-pass-certificate-to-upstream: "true"}
  server: ssl_client_certificate %CA; ssl_verify_client on; if ($ssl_client_s_dn !~ CN=ann) { return 403; }
  location: &certificate |
    proxy_set_header ssl-client-verify $ssl_client_verify; proxy_set_header ssl-client-subject-dn $ssl_client_s_dn;
    proxy_set_header ssl-client-cert $ssl_client_escaped_cert;
  more: [{paths: [/api other], namespace: bank}]
  checks: |
    https://HOST/ | Cert: ann => >Ssl-Client-Verify: SUCCESS | >Ssl-Client-Subject-Dn: CN=ann
    https://HOST/ | Cert: ann => >Ssl-Client-Cert: -----BEGIN%20CERTIFICATE-----%0A*
    https://HOST/ | Cert: bob => 403
    https://HOST/ | Cert: stranger => !200
    https://HOST/ | Sni: defaults.shop.test => 421
    https://HOST/ => 400
    https://HOST/api => 400
    /api => !200
mtls-optional:
  annotations: {auth-tls-secret: shop/ca, auth-tls-verify-client: optional}
  server: ssl_client_certificate %CA; ssl_verify_client optional;
  location: *certificate
  checks: |
    https://HOST/ | Ssl-Client-Subject-Dn: CN=ann => >Ssl-Client-Verify: NONE | !>Ssl-Client-Subject-Dn: *
    https://HOST/ | Cert: bob => >Ssl-Client-Subject-Dn: CN=bob
    / | Ssl-Client-Verify: SUCCESS => 200 | !>Ssl-Client-Verify: *
mtls-no-ca:
  annotations: {auth-tls-secret: shop/ca, auth-tls-verify-client: optional_no_ca}
  weirOnly: nginx verifies the certificate if it knows the issuer's name
  checks: |
    https://HOST/ | Cert: stranger => 200 | >Ssl-Client-Verify: FAILED | !>Ssl-Client-Subject-Dn: *
mtls-page:
  annotations: {auth-tls-secret: shop/ca, auth-tls-error-page: https://help.test/}
  server: ssl_client_certificate %CA; ssl_verify_client on; error_page 495 496 = https://help.test/;
  checks: |
    https://HOST/ => 302 | Location: https://help.test/

passthrough:
  weirOnly: the controller relays the connection
  annotations: {ssl-passthrough: "true"}
  tls: true
  paths: [/ tls]
  checks: |
    https://HOST/ | Cert: bob => certificate [pod.test] | client bob
    / => 308
passthrough-protected:
  weirOnly: ingress-nginx ignores the restriction
  annotations: {ssl-passthrough: "true", whitelist-source-range: 192.0.2.1}
  paths: [/ tls]
  checks: https://HOST/ => 403
backend-tls:
  annotations: {backend-protocol: HTTPS, proxy-ssl-secret: shop/ca, proxy-ssl-verify: "on", proxy-ssl-name: pod.test}
  paths: [/ tls]
  server: proxy_ssl_certificate %ANN; proxy_ssl_certificate_key %ANN; proxy_ssl_trusted_certificate %CA;
  location: proxy_ssl_verify on; proxy_ssl_name pod.test;
  more:
    - annotations:
        {backend-protocol: HTTPS, proxy-ssl-secret: ca, proxy-ssl-verify: "on",
         configuration-snippet: proxy_ssl_name else.test;}
      paths: [/else tls]
      location: proxy_ssl_verify on;
  checks: |
    / => tls / | client ann
    /else => 502
timeouts:
  annotations: {proxy-read-timeout: "1", proxy-connect-timeout: "30"}
  location: proxy_read_timeout 1;
  paths: [/slow]
  more:
    - annotations:
        {proxy-next-upstream: http_503, proxy-next-upstream-tries: "2", proxy-next-upstream-timeout: "60",
         configuration-snippet: proxy_read_timeout 1m; grpc_read_timeout 1m; proxy_connect_timeout 30;}
      paths: [/flaky both]
      location: proxy_next_upstream http_503; proxy_next_upstream_tries 2;
  checks: |
    /slow => 504
    /flaky => 200
hash:
  weirOnly: ingress-nginx uses Lua
  annotations: {upstream-hash-by: $arg_user, load-balance: ewma}
  paths: [/ both]
affinity:
  weirOnly: ingress-nginx uses Lua
  annotations: {affinity: cookie, session-cookie-name: route, session-cookie-expires: "60"}
  paths: [/ both]
  more:
    - annotations: {canary: "true", canary-weight: "50", affinity-canary-behavior: sticky}
      paths: [/ other]
    - annotations: {affinity: cookie, session-cookie-expires: "60"}
      paths: [/a]
    - annotations:
        {affinity: cookie, session-cookie-path: /b, session-cookie-domain: shop.test, session-cookie-samesite: None,
         session-cookie-secure: "true", session-cookie-max-age: "5"}
      paths: [/b]
  checks: |
    /a => Set-Cookie: INGRESSCOOKIE=*; Path=/a; Max-Age=60; HttpOnly
    https://HOST/a => Set-Cookie: INGRESSCOOKIE=*; Secure
    /b => Set-Cookie: INGRESSCOOKIE=*; Path=/b; Domain=shop.test; Max-Age=5; HttpOnly; Secure; SameSite=None
affinity-paths:
  weirOnly: ingress-nginx uses Lua
  annotations: {affinity: cookie, rewrite-target: /a}
  paths: ["/(de|fr)(.*)$ other", "/shop(/|$)(.*)", /shop/cart/of/the/day, /chat/v.* both]
  more: [{paths: [/plain]}]
  checks: |
    /de => Set-Cookie: INGRESSCOOKIE=*; Path=/; HttpOnly
    /shop => Set-Cookie: INGRESSCOOKIE=*; Path=/shop; HttpOnly
    /shop/cart/of/the/day => Set-Cookie: INGRESSCOOKIE=*; Path=/shop; HttpOnly
    /chat/v1 => Set-Cookie: INGRESSCOOKIE=*; Path=/chat; HttpOnly
    /plain => 200 | !Set-Cookie: *
canary:
  weirOnly: ingress-nginx uses Lua
  paths: [/, /value, /pattern]
  more:
    - {paths: [/ other], annotations: {canary: "true", canary-weight: "7", canary-weight-total: "7", canary-by-cookie: c}}
    - {paths: [/value other], annotations: {canary: "true", canary-by-header: A, canary-by-header-value: b}}
    - {paths: [/pattern other], annotations: {canary: "true", canary-by-header: A, canary-by-header-pattern: ^b}}
  checks: |
    / => other /
    / | Cookie: c=never => main /
    /value | A: b => other *
    /value | A: bc => main *
    /pattern | A: bc => other *

snippet-headers:
  annotations:
    upstream-vhost: inner
    server-snippet: add_header Outer 1; proxy_set_header Outer 1; if ($arg_early) { return 204; }
    configuration-snippet: |
      proxy_set_header X-User ""; proxy_set_header A $http_b; proxy_set_header B "$http_a {host} $cookie_c";
      proxy_set_header Upgrade $http_upgrade; proxy_hide_header Secret;
      add_header Plain $host; add_header Always $status always;
      charset utf-8;
      if ($uri ~* \.(css|js)$) { expires 1h; add_header Kind $1; }
      if ($arg_nothing) { set $unused 1; }
      proxy_redirect ~^http://[^/]+(/.*)$ https://$host$1;
      proxy_cookie_path / "/; Secure"; proxy_cookie_domain ~\.inner$ a.test; proxy_cookie_flags one httponly;
  more: [{paths: [/inherits]}]
  checks: |
    / | X-User: a | X_User: a => !>X-User: * | !>X_user: * | !>Outer: 1 | !Outer: 1 | Plain: HOST
    / | A: 1 | B: 2 | Cookie: c=3 => >A: 2 | >B: 1 {host} 3 | Content-Type: text/html; charset=utf-8
    / | Status: 404 | Send-Secret: a => Always: 404 | !Plain: * | !Secret: *
    /a.css => Kind: css | Cache-Control: max-age=3600 | !Plain: *
    /a.css?nothing=1 => !Kind: * | Plain: HOST
    /inherits => Outer: 1
    /?early=1 => 204 | Outer: 1
    /?early=0 => 200
    / | Send-Location: http://inner:81/a?b => Location: https://HOST/a?b
    / | Send-Set-Cookie: a=b; Domain=b.inner; Path=/ => Set-Cookie: a=b; Domain=a.test; Path=/; Secure
    / | Send-Set-Cookie: one=b => Set-Cookie: one=b; HttpOnly
snippet-modules:
  weirOnly: the directives need modules
  annotations:
    server-snippet: 'more_set_headers "A: outer" "B: outer";'
    configuration-snippet: |
      more_set_headers "A inner"; more_set_headers -s 404 -t text/html "Missing: $uri"; more_clear_headers Secret;
      more_set_input_headers "C $remote_addr"; more_clear_input_headers D; grpc_set_header E e;
      brotli on; brotli_types text/css;
  checks: |
    / | Send-A: pod | Send-Secret: a | D: d => A: inner | !A: pod | B: outer | !Secret: * | !Missing: *
    / | D: d => >C: 127.0.0.1 | !>D: * | >E: e
    /%0D%0AEvil:1 | Status: 404 => Missing: /%0D%0AEvil:1 | !Evil: *
    / | Accept-Encoding: br => Content-Encoding: br
snippet-locations:
  paths: [/app, /app/metrics/public, /.git, /.well-known]
  annotations:
    server-snippet: |
      location /app/metrics { deny all; }
      location = /robots.txt { default_type text/plain; return 200 "none\n"; }
      location ^~ /app/a { return 201; }
      location /app/b { return 202; }
      location = /app/b.php { return 203; }
      location ~* \.php$ { return 410; }
      location ~ /\.(?!well-known) { deny all; }
      location /app/office { allow 127.0.0.1; deny all; }
      location /app/internal { internal; return 200 inside; }
      location = /app/drop { return 444; }
      rewrite ^/app/enter$ /app/internal last;
    configuration-snippet: |
      limit_except GET { allow 192.0.2.0/24; deny all; }
      location ~ /nested$ { add_header Nested 1; proxy_pass http://upstream_balancer; }
  checks: |
    /app => main /app
    /app/metrics => 403
    /app%2Fmetrics => 403
    /app//%6detrics => 403
    /app/metrics/public => 200
    /robots.txt => none | Content-Type: text/plain
    /app/a.php => 201
    /app/b => 202
    /app/b.php => 203
    /app/bb.PHP => 410
    /app/c.php%0A => 410
    /.git => 403
    /.well-known/a => 200
    /.well-known/.git => 403
    /app/office => 404
    /app/internal => 404
    /app/enter => inside
    /app/drop => closed
    /app/nested => main * | Nested: 1
    /else => 404
    HEAD /app => 200
    DELETE /app => 403
snippet-rewrites:
  annotations:
    server-snippet: rewrite ^/early/(.*) /api/$1;
    configuration-snippet: |
      rewrite ^(/dir)$ $1/ permanent;
      rewrite ^/away/(?<rest>.*) https://new.test/$rest? redirect;
      rewrite ^/stay/(.*) /api/$1?a=b break;
      rewrite ^/move/(.*) /$1 last;
      rewrite ^/one /two;
      rewrite ^/two /api/three?;
      rewrite ^/loop /loop last;
      if ($http_skip) { break; }
      set $test "";
      if ($request_method != GET) { set $test a; }
      if ($http_user_agent ~* "bot") { set $test "${test}b"; }
      if ($test = ab) { return 403 "no bots"; }
      if ($arg_more) { set $args $args&b=c; }
  more:
    - {paths: [/api other]}
    - {paths: [/admin], annotations: {configuration-snippet: deny 127.0.0.0/8; allow all;}}
  checks: |
    /early/a?b => other /api/a?b
    /dir?a => 301 | Location: */dir/?a
    /away/a?b => 302 | Location: https://new.test/a
    /stay/a%20b%3F?c => main /api/a%20b%3F?a=b&c
    /move/api => other /api
    /move/admin => 403
    /one?a => other /api/three
    /loop => 500
    DELETE / | User-Agent: Bot => 403 | no bots
    DELETE / | User-Agent: Bot | Skip: 1 => 200
    / | User-Agent: Bot => 200
    /?more=1 => main /?more=1&b=c
snippet-variables:
  annotations:
    configuration-snippet: |
      proxy_pass_request_headers on;
      if ($remote_user = ann) { return 403; }
      if ($cookie_role ~ guest) { return 403; }
      if ($http_x_forwarded_for) { return 403; }
      rewrite ^((?!\.(js|css)).)*$ /index.html break;
  more:
    - paths: [/inner]
      annotations: {configuration-snippet: "internal; location /inner/a { proxy_pass http://upstream_balancer; }"}
    - {paths: [/port], annotations: {configuration-snippet: "if ($server_port != 1) { return 403; }"}}
  checks: |
    /a/b => main /index.html
    /a.js => main /a.js
    / | %PASSWORD => 403
    / | Cookie: ROLE=a guest => 403
    /inner/a => 404
    http://HOST:1/port => 403
snippet-bodies:
  annotations: {configuration-snippet: sub_filter /A /b; sub_filter /b /c; gzip on; gzip_types text/css;}
  more:
    - paths: [/x]
      annotations: {configuration-snippet: sub_filter /a /b; sub_filter_once off; sub_filter_types text/css;}
  checks: |
    /a/a/b => main /b/a/c
    /a | Send-Content-Type: text/css => main /a
    /x/a/a | Send-Content-Type: text/css => main /x/b/b
    / | Accept-Encoding: gzip => Content-Encoding: gzip
snippet-unknown:
  weirOnly: weir refuses what it cannot translate
  annotations:
    server-snippet: |
      location /files { alias /etc/; }
      location /proxy { proxy_pass http://%OTHER; }
      location ~ ^/pcre/(a)\1 { deny all; }
      location /lua { access_by_lua_block { if a then b("}") end } }
  more: [{paths: [/api], annotations: {configuration-snippet: set $proxy_upstream_name bank-other-80;}}]
  checks: |
    / => 200
    /files/hostname => 403
    /proxy => 403
    /lua => 403
    /pcre/aa => 403
    /api => 403
tenants:
  weirOnly: ingress-nginx does not isolate namespaces
  more:
    - namespace: bank
      paths: [/bank other]
      annotations: {server-snippet: "rewrite ^/bank/out / last; location ~ ^/ { return 418; }", app-root: /bank}
    - {namespace: bank, paths: [/secret other], annotations: {auth-type: basic, auth-secret: shop/users}}
    - {namespace: bank, paths: [/ other], annotations: {ssl-passthrough: "true"}}
    - {namespace: bank, paths: [/broken other], annotations: {server-snippet: "} server {"}}
  checks: |
    https://HOST/ => main /
    /bank => 418
    /bank/out => 404
    /secret | %PASSWORD => 403
    /broken => 403
