{{- $daemon := eq .Values.kind "DaemonSet" }}
apiVersion: apps/v1
kind: {{ .Values.kind }}
metadata:
  name: {{ include "weir.name" . }}
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  {{- if not $daemon }}
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ .Values.replicas }}
  {{- end }}
  strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  {{- end }}
  selector: { matchLabels: {{ include "weir.selector" . | fromYaml | toJson }} }
  template:
    metadata:
      labels: {{- include "weir.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "weir.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ include "weir.name" . }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      terminationGracePeriodSeconds: {{ add .Values.drain.acceptSeconds .Values.drain.finishSeconds 10 }}
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault }, fsGroup: 65532 }
      containers:
        - name: weir
          image: {{ include "weir.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            # for commands in the pod, such as weir cluster nodes
            - { name: WEIR_TOKEN, valueFrom: { secretKeyRef: { name: {{ include "weir.name" . }}, key: operator } } }
          ports:
            {{- range $name, $p := .Values.ports }}
            - { name: {{ $name }}, containerPort: {{ $p.port }}, protocol: {{ $p.protocol | default "TCP" }}{{ if $daemon }}, hostPort: {{ $p.exposedPort }}{{ end }} }
            {{- end }}
            {{- if .Values.metrics.enabled }}
            - { name: metrics, containerPort: 9901 }
            {{- end }}
          {{- if .Values.metrics.enabled }}
          readinessProbe: { httpGet: { path: /readyz, port: metrics }, periodSeconds: 5, timeoutSeconds: 6 }
          livenessProbe: { httpGet: { path: /livez, port: metrics }, timeoutSeconds: 6, failureThreshold: 12 }
          {{- else }}
          # The admin endpoint is open to the pod only, so the probes are commands.
          readinessProbe: { exec: { command: [weir, health] }, periodSeconds: 5, timeoutSeconds: 6 }
          livenessProbe: { exec: { command: [weir, health, --live] }, timeoutSeconds: 6, failureThreshold: 12 }
          {{- end }}
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: config, mountPath: /etc/weir }
            - { name: tmp, mountPath: /tmp }
            - { name: state, mountPath: /var/lib/weir }
            - { name: secrets, mountPath: /etc/weir-secrets }
      volumes:
        - { name: config, configMap: { name: {{ include "weir.name" . }} } }
        - { name: tmp, emptyDir: {} }
        - { name: state, emptyDir: {} }
        - name: secrets
          projected:
            defaultMode: 0400
            sources:
              - secret: { name: {{ include "weir.name" . }}, items: [ { key: admin, path: admin }, { key: operator, path: operator } ] }
              {{- if .Values.cluster.enabled }}
              - secret: { name: {{ .Values.cluster.existingSecret | default (include "weir.name" .) }}, items: [ { key: key, path: cluster } ] }
              {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      tolerations: {{ include "weir.tolerations" . }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
