{{- /* An upgrade keeps the tokens of the admin endpoint and the cluster key. */ -}}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "weir.name" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata: { name: {{ include "weir.name" . }} }
data:
  admin: {{ $old.admin | default (randAlphaNum 40 | b64enc) }}
  operator: {{ $old.operator | default (randAlphaNum 40 | b64enc) }}
  key: {{ $old.key | default (randBytes 32 | b64enc) }}
