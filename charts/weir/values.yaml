# weir for the Gateway API and ingresses. docs/reference/kubernetes.md explains both.

image:
  repository: weir # the image from `make image`, in a registry that the cluster can reach
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

# Deployment behind a Service, or DaemonSet with a hostPort for each port below.
kind: Deployment
replicas: 2 # of a Deployment without autoscaling

# Entrypoints: port is that of the container, exposedPort that of the Service, and so of gateways' listeners.
ports:
  web: { port: 8080, exposedPort: 80 }
  websecure: { port: 8443, exposedPort: 443 }
  # dns: { port: 5353, exposedPort: 53, protocol: UDP }

service:
  enabled: true
  type: LoadBalancer
  annotations: {}
  externalTrafficPolicy: "" # Local keeps the clients' addresses

gatewayAPI:
  enabled: true # the cluster needs the definitions of the Gateway API
  className: weir

ingress:
  enabled: false
  className: weir
  isDefaultClass: false
  alsoClass: "" # such as nginx, to take over from ingress-nginx

# Replaces ingress-nginx, with its defaults. Further keys, such as configMap, go to providers.kubernetesIngressNGINX.
ingressNginx:
  enabled: false
  publishStatus: true # writes weir's address to the Ingresses

# IngressRoute and the other kinds of Traefik, whose definitions the cluster needs.
traefikRoutes:
  enabled: false
  ingressClass: "" # of the routes to serve

# Further configuration of weir: http, tcp, tls, log and so on.
config: {}

# weirs that share what they know of servers' health.
cluster:
  enabled: false
  existingSecret: "" # with base64 keys under "key"; default: one is made at the first installation

# The admin endpoint requires a token. The release's Secret has two: "admin" is read-only, and "operator" has full access.
# Commands in the pods use "operator".
metrics:
  enabled: false # opens port 9901 to the cluster. Only metrics and probes need no token
  podMonitor: false # needs the Prometheus operator

autoscaling: { enabled: false, minReplicas: 2, maxReplicas: 10, targetCPUUtilizationPercentage: 70 }
podDisruptionBudget: { enabled: true, minAvailable: 1 }

# After a pod was told to stop, it takes connections for the first time, and lets open ones finish for the second.
drain: { acceptSeconds: 5, finishSeconds: 30 }

resources: { requests: { cpu: 100m, memory: 64Mi }, limits: { memory: 512Mi } }
podAnnotations: {}
nodeSelector: {}
tolerateControlPlane: false # adds the tolerations for the Nodes of the control plane
tolerations: []
affinity: {}
topologySpreadConstraints: []

# Further manifests, as templates.
extraObjects: []
