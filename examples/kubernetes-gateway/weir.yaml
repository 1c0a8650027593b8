# weir for the Gateway API. The cluster needs the API's definitions, from https://gateway-api.sigs.k8s.io/guides/. Then:
# kubectl apply -f weir.yaml -f site.yaml. The image is that of `make image`, in a registry that the cluster can reach.
apiVersion: v1
kind: Namespace
metadata: { name: weir }
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: weir }
spec: { controllerName: github.com/weirlb/weir }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: weir, namespace: weir }
data:
  weir.yaml: |
    entryPoints:
      # Pods go on getting connections for a moment after they were told to stop.
      web: { address: ":8080", transport: { lifeCycle: { requestAcceptGraceTimeout: 5s, graceTimeOut: 30s } } }
      websecure: { address: ":8443", transport: { lifeCycle: { requestAcceptGraceTimeout: 5s, graceTimeOut: 30s } } }
    providers:
      kubernetesGateway:
        statusAddress: { service: { name: weir } } # gateways have the ports of this service
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: weir, namespace: weir }
---
# weir reads these objects in all namespaces. To let it read some only, list them in providers.kubernetesGateway.namespaces and have a Role in each.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: weir-gateway }
rules:
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gatewayclasses, gateways, httproutes, grpcroutes, tlsroutes, tcproutes, udproutes, referencegrants, listenersets, backendtlspolicies]
    verbs: [list, watch]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gatewayclasses/status, gateways/status, httproutes/status, grpcroutes/status, tlsroutes/status, tcproutes/status, udproutes/status, listenersets/status, backendtlspolicies/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [services, namespaces, configmaps] # ConfigMaps have the CAs of pods that speak TLS
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [secrets] # certificates; without them, leave this rule out
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: weir-gateway }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: weir-gateway }
subjects: [ { kind: ServiceAccount, name: weir, namespace: weir } ]
---
# By a lease, the pods of weir agree on who writes the status of gateways and routes.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: weir, namespace: weir }
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [weir-gateway], verbs: [get, update] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: weir, namespace: weir }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: weir }
subjects: [ { kind: ServiceAccount, name: weir, namespace: weir } ]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: weir, namespace: weir, labels: { app: weir } }
spec:
  replicas: 2
  selector: { matchLabels: { app: weir } }
  template:
    metadata: { labels: { app: weir } }
    spec:
      serviceAccountName: weir
      terminationGracePeriodSeconds: 45 # longer than both times above together
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: weir
          image: weir:latest
          imagePullPolicy: IfNotPresent
          ports: [ { name: web, containerPort: 8080 }, { name: websecure, containerPort: 8443 } ]
          # The admin endpoint is open to the pod only, so the probes are commands.
          readinessProbe: { exec: { command: [weir, health] }, periodSeconds: 5, timeoutSeconds: 6 }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          resources: { requests: { cpu: 100m, memory: 64Mi }, limits: { memory: 512Mi } }
          volumeMounts: [ { name: config, mountPath: /etc/weir }, { name: state, mountPath: /var/lib/weir } ]
      volumes: [ { name: config, configMap: { name: weir } }, { name: state, emptyDir: {} } ]
---
apiVersion: v1
kind: Service
metadata: { name: weir, namespace: weir }
spec:
  type: LoadBalancer
  selector: { app: weir }
  ports: [ { name: web, port: 80, targetPort: web }, { name: websecure, port: 443, targetPort: websecure } ]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: weir, namespace: weir }
spec: { minAvailable: 1, selector: { matchLabels: { app: weir } } }
