{{- /* A Job checks the configuration before Helm changes anything, and creates the Secret once. */ -}}
{{- define "weir.hook" -}}
helm.sh/hook: pre-install,pre-upgrade
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- define "weir.hookContainer" -}}
image: {{ include "weir.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources: {{ toJson .Values.resources }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
{{- end }}
{{- $name := include "weir.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-setup
  annotations: {{- include "weir.hook" . | nindent 4 }}
data:
  weir.yaml: |
    {{- include "weir.config" . | nindent 4 }}
  # Only the check reads these placeholders, because the Secret may not exist yet.
  placeholder-a: {{ repeat 32 "a" | b64enc }}
  placeholder-b: {{ repeat 32 "b" | b64enc }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-setup
  annotations: {{- include "weir.hook" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-setup
  annotations: {{- include "weir.hook" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
  - { apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-setup
  annotations: {{- include "weir.hook" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-setup }
subjects: [ { kind: ServiceAccount, name: {{ $name }}-setup, namespace: {{ .Release.Namespace }} } ]
---
apiVersion: batch/v1
kind: Job
metadata:
  # A Job is immutable, so "kubectl apply" needs a new name for new values.
  name: {{ $name }}-setup-{{ list .Chart.Version .Values | toJson | sha256sum | trunc 6 }}
  annotations: {{- include "weir.hook" . | nindent 4 }}
    helm.sh/hook-weight: "1"
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ .Chart.Name }}-setup
        app.kubernetes.io/instance: {{ .Release.Name }}
        sidecar.istio.io/inject: "false" # a sidecar would keep the Job running
      annotations: { linkerd.io/inject: disabled }
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}-setup
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ include "weir.tolerations" . }}
      affinity: {{ pick (.Values.affinity | default dict) "nodeAffinity" | toJson }}
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault }, fsGroup: 65532 }
      containers:
        - name: check
          args: [check, /etc/weir]
          {{- include "weir.hookContainer" . | nindent 10 }}
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
          volumeMounts:
            - { name: config, mountPath: /etc/weir }
            - { name: secrets, mountPath: /etc/weir-secrets }
            - { name: state, mountPath: /var/lib/weir }
            - { name: tmp, mountPath: /tmp }
        - name: secret
          args: [chart-secret, {{ $name }}, admin, operator]
          {{- include "weir.hookContainer" . | nindent 10 }}
      volumes:
        - { name: config, configMap: { name: {{ $name }}-setup, items: [ { key: weir.yaml, path: weir.yaml } ] } }
        - { name: state, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
        - name: secrets
          projected:
            defaultMode: 0400
            sources:
              - configMap:
                  name: {{ $name }}-setup
                  items:
                    - { key: placeholder-a, path: cluster }
                    - { key: placeholder-a, path: admin }
                    - { key: placeholder-b, path: operator }
