# kubectl apply -f weir.yaml. The image is that of `make image`, in a registry that the cluster can reach.
#
# weir uses the pods behind your headless service, here "site": the name resolves to the addresses of all ready pods. It notices
# changes of the ConfigMap some time after they are applied, when the kubelet has written them.
apiVersion: v1
kind: ConfigMap
metadata: { name: weir }
data:
  weir.yaml: |
    entryPoints:
      web:
        address: ":8080"
        # Pods go on getting connections for a moment after they were told to stop.
        transport: { lifeCycle: { requestAcceptGraceTimeout: 5s, graceTimeOut: 30s } }
    http:
      routers:
        site: { rule: "PathPrefix(`/`)", service: site }
      services:
        site:
          loadBalancer:
            servers: [ { url: "http://site:8080" } ]
            healthCheck: { path: / }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: weir, labels: { app: weir } }
spec:
  replicas: 2
  selector: { matchLabels: { app: weir } }
  template:
    metadata: { labels: { app: weir } }
    spec:
      terminationGracePeriodSeconds: 45 # longer than both times above together
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: weir
          image: weir:latest
          imagePullPolicy: IfNotPresent
          ports: [ { name: web, containerPort: 8080 } ]
          # The admin endpoint is open to the pod only, so the probes are commands.
          readinessProbe: { exec: { command: [weir, health] }, periodSeconds: 5, timeoutSeconds: 6 }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          resources: { requests: { cpu: 100m, memory: 64Mi }, limits: { memory: 512Mi } }
          volumeMounts: [ { name: config, mountPath: /etc/weir }, { name: state, mountPath: /var/lib/weir } ]
      volumes: [ { name: config, configMap: { name: weir } }, { name: state, emptyDir: {} } ]
---
apiVersion: v1
kind: Service
metadata: { name: weir }
spec:
  type: LoadBalancer
  selector: { app: weir }
  ports: [ { name: web, port: 80, targetPort: web } ]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: weir }
spec: { minAvailable: 1, selector: { matchLabels: { app: weir } } }
