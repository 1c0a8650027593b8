{{- /* A Job checks the configuration before Helm changes anything, and creates the Secret once. */ -}}
{{- define "weir-services.hook" -}}
helm.sh/hook: pre-install,pre-upgrade
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- define "weir-services.hookContainer" -}}
image: {{ include "weir-services.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources: {{ toJson .Values.resources }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
{{- end }}
{{- $name := include "weir-services.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-setup
  annotations: {{- include "weir-services.hook" . | nindent 4 }}
data:
  weir.yaml: |
    {{- include "weir-services.config" . | nindent 4 }}
  # Only the check reads these placeholders, because the Secret may not exist yet.
  placeholder-a: {{ repeat 32 "a" | b64enc }}
  placeholder-b: {{ repeat 32 "b" | b64enc }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-setup
  annotations: {{- include "weir-services.hook" . | nindent 4 }}
{{- if not .Values.existingSecret }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-setup
  annotations: {{- include "weir-services.hook" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
  - { apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-setup
  annotations: {{- include "weir-services.hook" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-setup }
subjects: [ { kind: ServiceAccount, name: {{ $name }}-setup, namespace: {{ .Release.Namespace }} } ]
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # A Job is immutable, so "kubectl apply" needs a new name for new values.
  name: {{ $name }}-setup-{{ list .Chart.Version .Values | toJson | sha256sum | trunc 6 }}
  annotations: {{- include "weir-services.hook" . | nindent 4 }}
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
      tolerations: {{ include "weir-services.tolerations" . }}
      affinity: {{ pick (.Values.affinity | default dict) "nodeAffinity" | toJson }}
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault }, fsGroup: 65532 }
      containers:
        - name: check
          args: [check, /etc/weir]
          {{- include "weir-services.hookContainer" . | nindent 10 }}
          env:
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
          volumeMounts:
            - { name: config, mountPath: /etc/weir }
            - { name: secrets, mountPath: /etc/weir-secrets }
            - { name: state, mountPath: /var/lib/weir }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.passwordSecret }}
            - { name: passwords, mountPath: /etc/weir-passwords }
            {{- end }}
        {{- if not .Values.existingSecret }}
        - name: secret
          args: [chart-secret, {{ $name }}, token]
          {{- include "weir-services.hookContainer" . | nindent 10 }}
        {{- end }}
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
                    - { key: placeholder-a, path: key }
                    - { key: placeholder-b, path: token }
              - secret: { name: {{ .Values.existingSecret | default $name }}, optional: true }
        {{- with .Values.passwordSecret }}
        - { name: passwords, secret: { secretName: {{ . }}, defaultMode: 0400, optional: true } }
        {{- end }}
