# weir reloads this file when it changes, so editing a pool replaces no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weir-services.name" . }}
  labels: {{- include "weir-services.labels" . | nindent 4 }}
data:
  weir.yaml: |
    {{- include "weir-services.config" . | nindent 4 }}
