{{- $name := include "weir-services.name" . }}
{{- $secret := .Values.existingSecret | default $name }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  labels: {{- include "weir-services.labels" . | nindent 4 }}
spec:
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "weir-services.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "weir-services.labels" . | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      serviceAccountName: {{ $name }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      enableServiceLinks: false
      priorityClassName: {{ quote .Values.priorityClassName }}
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ include "weir-services.tolerations" . }}
      affinity: {{ toJson .Values.affinity }}
      terminationGracePeriodSeconds: {{ add .Values.graceSeconds 15 }}
      containers:
        - name: weir
          image: {{ include "weir-services.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env:
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: WEIR_ADMIN_ADDRESS, value: "{{ if not .Values.metrics.enabled }}127.0.0.1{{ end }}:{{ int .Values.adminPort }}" }
            # for commands in the pod, such as weir status
            - { name: WEIR_TOKEN, valueFrom: { secretKeyRef: { name: {{ $secret }}, key: token } } }
          ports:
            - { name: cluster, containerPort: {{ int .Values.clusterPort }} }
            {{- if .Values.metrics.enabled }}
            - { name: metrics, containerPort: {{ int .Values.adminPort }} }
            {{- end }}
          readinessProbe:
            httpGet: { host: 127.0.0.1, port: {{ int .Values.adminPort }}, path: /readyz }
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { host: 127.0.0.1, port: {{ int .Values.adminPort }}, path: /livez }
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            runAsUser: 0 # Kubernetes gives added capabilities only to root
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            seccompProfile: { type: RuntimeDefault }
            capabilities: { drop: [ALL], add: [NET_ADMIN, NET_RAW, NET_BIND_SERVICE] }
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - { name: config, mountPath: /etc/weir }
            - { name: secrets, mountPath: /etc/weir-secrets }
            - { name: state, mountPath: /var/lib/weir }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.passwordSecret }}
            - { name: passwords, mountPath: /etc/weir-passwords }
            {{- end }}
      volumes:
        - { name: config, configMap: { name: {{ $name }} } }
        - { name: secrets, secret: { secretName: {{ $secret }}, defaultMode: 0400 } }
        # The state survives a restart of the container. A new pod needs the API server anyway.
        - { name: state, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
        {{- with .Values.passwordSecret }}
        - { name: passwords, secret: { secretName: {{ . }}, defaultMode: 0400 } }
        {{- end }}
