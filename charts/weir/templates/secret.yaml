{{- /*
The Job in setup.yaml creates the Secret. Up to version 0.4.0, it was part of the release. Such a Secret stays in the
release, so that a rollback and an upgrade without hooks keep it.
*/ -}}
{{- $old := lookup "v1" "Secret" .Release.Namespace (include "weir.name" .) }}
{{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $old) .Release.Name }}
apiVersion: v1
kind: Secret
metadata: { name: {{ include "weir.name" . }} }
data: {{ toJson $old.data }}
{{- end }}
