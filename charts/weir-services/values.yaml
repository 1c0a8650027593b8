# weir for Services of type LoadBalancer. See docs/guide/kubernetes.md.

image:
  repository: weir # the image from `make image`, in a registry that the cluster can reach
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

# Unused addresses in the Nodes' subnet, such as 192.0.2.10-192.0.2.50. They form the pool named default.
addresses: []
# Further pools by name, with the keys of providers.kubernetesService.pools.
pools: {}

loadBalancerClass: weir
defaultClass: false # also serve the Services that have no class
# Also announce from Nodes with the label node.kubernetes.io/exclude-from-external-load-balancers.
ignoreExcludeLabel: false

# How long a stopping pod waits for open connections, at most 60.
graceSeconds: 30

# A Secret with the passwords of health checks in proxy mode. Its keys are NAMESPACE.NAME.
passwordSecret: ""
# A Secret with the entries key (the cluster key) and token (for the admin endpoint). By default, the chart creates one.
existingSecret: ""

# Ports on each Node. They differ from MetalLB's port and weir's defaults, so that these can run on the same Nodes.
clusterPort: 7947
adminPort: 9902
metrics:
  enabled: false # serves /metrics at adminPort of the Node's addresses

# Merged into weir's configuration, for example a bgp section.
config: {}

resources:
  requests: { cpu: 100m, memory: 128Mi }
priorityClassName: system-node-critical
podAnnotations: {}
nodeSelector: { kubernetes.io/os: linux }
tolerateControlPlane: true # adds the tolerations for the Nodes of the control plane
tolerations: []
affinity: {}
