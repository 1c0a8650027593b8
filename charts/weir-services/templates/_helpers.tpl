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

{{- define "weir-services.image" -}}
"{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
{{- end }}

{{- define "weir-services.tolerations" -}}
{{- $all := .Values.tolerations | default list }}
{{- if .Values.tolerateControlPlane }}
{{- range list "control-plane" "master" }}
{{- $all = append $all (dict "key" (print "node-role.kubernetes.io/" .) "operator" "Exists" "effect" "NoSchedule") }}
{{- end }}
{{- $all = append $all (dict "key" "CriticalAddonsOnly" "operator" "Exists") }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{- /* weir's configuration, which is itself a template: it reads the Node's name and address from the environment. */ -}}
{{- define "weir-services.baseConfig" -}}
{{- $name := include "weir-services.name" . }}
{{- $pools := deepCopy (.Values.pools | default dict) }}
{{- if and .Values.addresses (dig "default" "addresses" "" $pools) }}{{ fail "addresses and pools.default.addresses define the same pool: remove one of them" }}{{ end }}
{{- if eq (int .Values.clusterPort) (int .Values.adminPort) }}{{ fail "clusterPort and adminPort must differ" }}{{ end }}
{{- with .Values.addresses }}{{ $_ := set $pools "default" (set ($pools.default | default dict) "addresses" .) }}{{ end }}
{{- if not $pools }}{{ fail "no addresses: add --set 'addresses={192.0.2.10-192.0.2.50}' with a range of your network" }}{{ end }}
{{- range $pool, $p := $pools }}
{{- if not $p.addresses }}{{ fail (printf "pools.%s needs addresses" $pool) }}{{ end }}
{{- end }}
providers:
  kubernetesService:
    onNode: true
    pools: {{ toJson $pools }}
    loadBalancerClass: {{ quote .Values.loadBalancerClass }}
    defaultClass: {{ .Values.defaultClass }}
    graceTimeOut: {{ int .Values.graceSeconds }}s
    {{- if .Values.ignoreExcludeLabel }}
    ignoreExcludeLabel: true
    {{- end }}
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

{{- define "weir-services.config" -}}
{{- mustMergeOverwrite (include "weir-services.baseConfig" . | fromYaml) (deepCopy (.Values.config | default dict)) | toYaml }}
{{- end }}
