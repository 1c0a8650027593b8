# Each provider with its defaults.
cluster: { node: lb-1, bind: "127.0.0.1:7946", stateFile: /run/weir/cluster.json }
entryPoints: { web: { address: ":8080" } }
providers:
  docker: {}
  swarm: {}
  http: { endpoint: "http://127.0.0.1:9000/weir.json" }
  etcd: {}
  redis: {}
  zooKeeper: {}
  consul: {}
  consulCatalog: {}
  nomad: {}
  ecs: {}
  kubernetesGateway: {}
  kubernetesIngress: {}
  kubernetesIngressNGINX: {}
  kubernetesCRD: {}
  kubernetesService: { pools: { main: { addresses: [192.0.2.0/28] } } }
