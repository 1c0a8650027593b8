# Each provider with as many settings as can be combined.
cluster: { node: lb-1, bind: "127.0.0.1:7946", stateFile: /run/weir/cluster.json }
entryPoints:
  web: { address: ":8080" }
  websecure: { address: ":8443" }
  dns: { address: "127.0.0.1:5353/udp" }
tls: { options: { default: { minVersion: VersionTLS13 } } }
providers:
  docker:
    endpoint: tcp://127.0.0.1:9443
    username: weir
    password: secret
    httpClientTimeout: 20s
    watch: false
    exposedByDefault: false
    constraints: Label(`tier`, `public`)
    defaultRule: Host(`app.example.com`)
    network: proxy
    useBindPortIP: true
    allowEmptyServices: true
    tls: &tls { ca: /run/weir/ca.crt, cert: /run/weir/client.crt, key: /run/weir/client.key, insecureSkipVerify: true }
    share: false
    sharedNetworks: [overlay]
  swarm:
    endpoint: tcp://127.0.0.1:9443
    username: weir
    password: secret
    httpClientTimeout: 20s
    watch: false
    refreshSeconds: 20s
    exposedByDefault: false
    constraints: Label(`tier`, `public`)
    defaultRule: Host(`app.example.com`)
    network: proxy
    useBindPortIP: true
    allowEmptyServices: true
    tls: *tls
  http:
    endpoint: https://127.0.0.1:9443/weir.json
    pollInterval: 20s
    pollTimeout: 10s
    headers: { X-Token: secret }
    maxResponseBodySize: 100000
    tls: *tls
  etcd: { endpoints: ["127.0.0.1:2479"], rootKey: edge, username: weir, password: secret, tls: *tls }
  redis:
    endpoints: ["127.0.0.1:26379"]
    rootKey: edge
    username: weir
    password: secret
    db: 2
    tls: *tls
    sentinel: { masterName: main, username: weir, password: secret, replicaStrategy: true, useDisconnectedReplicas: true }
  zooKeeper: { endpoints: ["127.0.0.1:2181"], rootKey: edge, username: weir, password: secret }
  consul: { endpoints: ["127.0.0.1:9443"], rootKey: edge, token: secret, namespaces: [prod], tls: *tls }
  consulCatalog:
    endpoint:
      address: 127.0.0.1:9443
      scheme: https
      datacenter: east
      token: secret
      endpointWaitTime: 20s
      httpAuth: { username: weir, password: secret }
      tls: *tls
    prefix: edge
    watch: true
    refreshInterval: 20s
    exposedByDefault: false
    constraints: Tag(`public`)
    defaultRule: Host(`app.example.com`)
    strictChecks: [passing]
    namespaces: [prod]
    stale: true
    cache: true
    serviceName: edge
  nomad:
    endpoint: { address: "https://127.0.0.1:9443", region: east, token: secret, endpointWaitTime: 20s, tls: *tls }
    prefix: edge
    watch: true
    refreshInterval: 20s
    throttleDuration: 2s
    exposedByDefault: false
    constraints: Tag(`public`)
    defaultRule: Host(`app.example.com`)
    namespaces: [prod]
    stale: true
    allowEmptyServices: true
  ecs:
    clusters: [prod]
    autoDiscoverClusters: true
    exposedByDefault: false
    constraints: Label(`tier`, `public`)
    defaultRule: Host(`app.example.com`)
    healthyTasksOnly: true
    ecsAnywhere: true
    refreshSeconds: 20
    region: eu-west-1
    accessKeyID: weir
    secretAccessKey: secret
  kubernetesGateway:
    endpoint: https://127.0.0.1:9443
    token: secret
    certAuthFilePath: /run/weir/ca.crt
    namespaces: [prod]
    labelSelector: tier=public
    statusAddress: { ip: 192.0.2.10, hostname: lb.example.com, service: { name: weir, namespace: prod } }
    addresses: [192.0.2.16/28]
    crossProviderNamespaces: [prod]
    throttleDuration: 2s
    experimentalChannel: true
    nativeLBByDefault: true
  kubernetesIngress:
    endpoint: https://127.0.0.1:9443
    token: secret
    certAuthFilePath: /run/weir/ca.crt
    namespaces: [prod]
    labelSelector: tier=public
    ingressClass: edge
    ingressEndpoint: { ip: 192.0.2.10, hostname: lb.example.com, publishedService: prod/weir }
    crossProviderNamespaces: [prod]
    throttleDuration: 2s
    allowEmptyServices: true
    allowExternalNameServices: true
    disableClusterScopeResources: true
    nativeLBByDefault: true
    disableIngressClassLookup: true
    strictPrefixMatching: true
  kubernetesIngressNGINX:
    endpoint: https://127.0.0.1:9443
    token: secret
    certAuthFilePath: /run/weir/ca.crt
    watchNamespace: prod
    ingressClass: legacy
    controllerClass: example.com/legacy
    ingressClassByName: true
    watchIngressWithoutClass: true
    publishService: prod/weir
    publishStatusAddress: [192.0.2.10]
    httpEntryPoint: web
    httpsEntryPoint: websecure
    configMap: prod/settings
    tcpServicesConfigMap: prod/tcp
    udpServicesConfigMap: prod/udp
    defaultSSLCertificate: prod/default
    defaultBackendService: prod/default
    allowSnippetAnnotations: true
    allowCrossNamespaceResources: true
    crossProviderNamespaces: [prod]
    disableSvcExternalName: true
    globalAllowedResponseHeaders: [X-Frame-Options]
    globalAuthURL: http://127.0.0.1:9000/auth
    ipAllowListStrategy: { excludedIPs: [10.0.0.0/8], ipv6Subnet: 64 }
    customHTTPErrors: ["404"]
    proxyBodySize: 2000000
    proxyConnectTimeout: 11
    proxyReadTimeout: 12
    proxyNextUpstream: error
    proxyNextUpstreamTries: 2
    proxyNextUpstreamTimeout: 13
    upstreamKeepaliveTimeout: 14
    throttleDuration: 2s
    clientBodyBufferSize: 32768
    proxyBuffering: true
    proxyBufferSize: 16384
    proxyBuffersNumber: 8
    proxyRequestBuffering: true
    proxySendTimeout: 15
    strictValidatePathType: true
  kubernetesCRD:
    endpoint: https://127.0.0.1:9443
    token: secret
    certAuthFilePath: /run/weir/ca.crt
    namespaces: [prod]
    labelSelector: tier=public
    ingressClass: edge
    allowCrossNamespace: true
    crossProviderNamespaces: [prod]
    throttleDuration: 2s
    allowEmptyServices: true
    allowExternalNameServices: true
    nativeLBByDefault: true
    safeNaming: true
    defaultTLSResourcesNamespace: prod
    disableClusterScopeResources: true
  kubernetesService:
    endpoint: https://127.0.0.1:9443
    token: secret
    certAuthFilePath: /run/weir/ca.crt
    pools:
      main:
        addresses: [192.0.2.0/28]
        protocol: layer2
        interface: eth0
        namespaces: [prod]
        nodes: [lb-1]
        autoAssign: false
        shareAcrossNamespaces: true
    loadBalancerClass: example.com/edge
    defaultClass: true
    ignoreExcludeLabel: true
    targets: nodePorts
    passwordDirectory: /run/weir/passwords
    graceTimeOut: 20s
