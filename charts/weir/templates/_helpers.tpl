{{- define "weir.name" -}}
{{- if contains .Chart.Name .Release.Name }}{{ .Release.Name | trunc 50 | trimSuffix "-" }}{{ else }}{{ printf "%s-%s" .Release.Name .Chart.Name | trunc 50 | trimSuffix "-" }}{{ end }}
{{- end }}

{{- define "weir.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "weir.labels" -}}
{{ include "weir.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "weir.image" -}}
"{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
{{- end }}

{{- define "weir.tolerations" -}}
{{- $all := .Values.tolerations | default list }}
{{- if .Values.tolerateControlPlane }}
{{- range list "control-plane" "master" }}
{{- $all = append $all (dict "key" (print "node-role.kubernetes.io/" .) "operator" "Exists" "effect" "NoSchedule") }}
{{- end }}
{{- $all = append $all (dict "key" "CriticalAddonsOnly" "operator" "Exists") }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{- /* The configuration of weir, which is a template itself: it reads the pod's address from its environment. */ -}}
{{- define "weir.config" -}}
{{- $entryPoints := dict }}
{{- $life := dict "requestAcceptGraceTimeout" (printf "%ds" (int .Values.drain.acceptSeconds)) "graceTimeOut" (printf "%ds" (int .Values.drain.finishSeconds)) }}
{{- range $name, $p := .Values.ports }}
{{- $udp := eq ($p.protocol | default "TCP") "UDP" }}
{{- $_ := set $entryPoints $name (dict "address" (printf ":%d%s" (int $p.port) (ternary "/udp" "" $udp)) "transport" (dict "lifeCycle" $life)) }}
{{- end }}
{{- $providers := dict }}
{{- if .Values.gatewayAPI.enabled }}
{{- $gateways := dict "labelSelector" (printf "app.kubernetes.io/instance=%s" .Release.Name) }}
{{- if .Values.service.enabled }}{{ $_ := set $gateways "statusAddress" (dict "service" (dict "name" (include "weir.name" .) "namespace" .Release.Namespace)) }}{{ end }}
{{- $_ := set $providers "kubernetesGateway" $gateways }}
{{- end }}
{{- if .Values.ingress.enabled }}
{{- $ingress := dict "ingressClass" (.Values.ingress.alsoClass | default .Values.ingress.className) }}
{{- if .Values.service.enabled }}{{ $_ := set $ingress "ingressEndpoint" (dict "publishedService" (printf "%s/%s" .Release.Namespace (include "weir.name" .))) }}{{ end }}
{{- $_ := set $providers "kubernetesIngress" $ingress }}
{{- end }}
{{- if .Values.ingressNginx.enabled }}
{{- $nginx := omit .Values.ingressNginx "enabled" "publishStatus" }}
{{- if and .Values.service.enabled .Values.ingressNginx.publishStatus }}{{ $_ := set $nginx "publishService" (printf "%s/%s" .Release.Namespace (include "weir.name" .)) }}{{ end }}
{{- $_ := set $providers "kubernetesIngressNGINX" $nginx }}
{{- end }}
{{- if .Values.traefikRoutes.enabled }}
{{- $_ := set $providers "kubernetesCRD" (dict "ingressClass" .Values.traefikRoutes.ingressClass) }}
{{- end }}
{{- $admin := dict "login" "always" "publicProbes" true "tokens" (dict "admin" (dict "file" "/etc/weir-secrets/admin") "operator" (dict "file" "/etc/weir-secrets/operator" "role" "full")) }}
{{- if .Values.metrics.enabled }}
{{- $_ := set $admin "address" ":9901" }}
{{- $_ := set $admin "publicMetrics" true }}
{{- end }}
{{- $config := dict "entryPoints" $entryPoints "providers" $providers "admin" $admin }}
{{- if .Values.cluster.enabled }}
{{- $members := printf "srv+_weir._tcp.%s-members.%s.svc" (include "weir.name" .) .Release.Namespace }}
{{- $_ := set $config "cluster" (dict "name" (include "weir.name" .) "bind" "{{ regexReplaceAll \".*:.*\" (env \"POD_IP\") \"[${0}]\" }}:7946" "join" (list $members) "keyFile" "/etc/weir-secrets/cluster" "stateFile" "/tmp/cluster.json") }}
{{- /* The cluster's domain, such as cluster.local, is only in the search list. */ -}}
{{- $_ := set $config "resolvers" (dict "default" (dict "search" true)) }}
{{- end }}
{{- mustMergeOverwrite $config (deepCopy (.Values.config | default dict)) | toYaml }}
{{- end }}
