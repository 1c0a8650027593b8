{{- if not .Values.existingSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "weir-services.name" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata: { name: {{ include "weir-services.name" . }} }
data:
  token: {{ $old.token | default (randAlphaNum 40 | b64enc) }}
  key: {{ $old.key | default (randBytes 32 | b64enc) }}
{{- end }}
