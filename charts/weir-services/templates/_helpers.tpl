{{- define "weir-services.name" -}}
{{- if contains .Chart.Name .Release.Name }}{{ .Release.Name | trunc 50 | trimSuffix "-" }}{{ else }}{{ printf "%s-%s" .Release.Name .Chart.Name | trunc 50 | trimSuffix "-" }}{{ end }}
{{- end }}

{{- define "weir-services.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "weir-services.labels" -}}
{{ include "weir-services.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- /* weir's configuration, which is itself a template: it reads the Node's name and address from the environment. */ -}}
{{- define "weir-services.config" -}}
{{- $name := include "weir-services.name" . }}
{{- $pools := deepCopy .Values.pools }}
{{- with .Values.addresses }}{{ $_ := set $pools "default" (dict "addresses" .) }}{{ end }}
{{- if not $pools }}{{ fail "no addresses: add --set 'addresses={192.0.2.10-192.0.2.50}' with a range of your network" }}{{ end }}
providers:
  kubernetesService:
    onNode: true
    pools: {{ toJson $pools }}
    loadBalancerClass: {{ quote .Values.loadBalancerClass }}
    defaultClass: {{ .Values.defaultClass }}
    graceTimeOut: {{ int .Values.graceSeconds }}s
    {{- if .Values.passwordSecret }}
    passwordDirectory: /etc/weir-passwords
    {{- end }}
cluster:
  name: {{ $name }}
  node: '{{ `{{ env "NODE_NAME" }}` }}'
  bind: '{{ `{{ regexReplaceAll ".*:.*" (env "POD_IP") "[${0}]" }}` }}:{{ int .Values.clusterPort }}'
  join: ["srv+_weir._tcp.{{ $name }}-members.{{ .Release.Namespace }}.svc"]
  keyFile: /etc/weir-secrets/key
resolvers:
  default: { search: true } # the cluster's domain is only in the search list
admin:
  login: always
  publicProbes: true
  publicMetrics: {{ .Values.metrics.enabled }}
  tokens:
    operator: { file: /etc/weir-secrets/token, role: full }
{{- end }}
