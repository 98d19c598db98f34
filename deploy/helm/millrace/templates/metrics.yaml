{{- $name := include "millrace.name" . }}
{{- $labels := include "millrace.labels" . | fromJson }}
{{- $metrics := .Values.metrics | default dict }}

{{- $monitor := $metrics.podMonitor | default dict }}
{{- $secret := include "millrace.metricsSecret" . }}
{{- with $secret }}
---
# Exists only so that Kubernetes fills in the token below. It has no rights.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ . }}
  labels: {{ toJson $labels }}
  annotations: {{ include "millrace.afterChecks" $ }}
automountServiceAccountToken: false
---
# The token is the password of Prometheus. One that a template made up would change whenever Argo CD renders the chart.
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: {{ . }}
  labels: {{ toJson $labels }}
  annotations: {{ merge (dict "kubernetes.io/service-account.name" .) (include "millrace.afterChecks" $ | fromJson) | toJson }}
data:
  username: {{ b64enc "prometheus" }}
{{- end }}
{{- if $monitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ merge dict ($monitor.labels | default dict) $labels | toJson }}
spec:
  selector:
    matchLabels:
      {{- include "millrace.selector" . | nindent 6 }}
  podMetricsEndpoints:
    {{- range $job, $path := dict "millrace" "/metrics" "millrace-partitions" "/metrics/partitions" }}
    {{- if or (eq $job "millrace") $monitor.partitions }}
    {{- /* The rules know a server that has never responded by its job. Its instance must outlive its pod's address. */}}
    {{- $role := list "__meta_kubernetes_pod_label_app_kubernetes_io_component" }}
    {{- $relabelings := list
        (dict "targetLabel" "job" "replacement" $job)
        (dict "targetLabel" "instance" "sourceLabels" (list "__meta_kubernetes_pod_name" "__meta_kubernetes_namespace") "separator" ".")
        (dict "targetLabel" "role" "sourceLabels" $role)
        (dict "targetLabel" "kafka_cluster" "replacement" $name) }}
    {{- if ne $job "millrace" }}{{ $relabelings = append $relabelings (dict "action" "keep" "sourceLabels" $role "regex" "node") }}{{ end }}
    {{- $endpoint := deepCopy ($monitor.endpoint | default dict) }}
    {{- with $secret }}
    {{- $_ := set $endpoint "basicAuth" (dict "username" (dict "name" . "key" "username") "password" (dict "name" . "key" "token")) }}
    {{- end }}
    {{- if and $.Values.tls.secret (not $endpoint.scheme) }}
    {{- /* Each pod says its scheme, because old and new pods differ during an upgrade. */}}
    {{- $relabelings = append $relabelings (dict "targetLabel" "__scheme__" "sourceLabels" (list "__meta_kubernetes_pod_label_millrace_metrics_scheme") "regex" "(https)") }}
    {{- end }}
    {{- if and $.Values.tls.secret (not $endpoint.tlsConfig) }}
    {{- $authority := dict "secret" (dict "name" $.Values.tls.secret "key" "ca.crt") }}
    {{- $_ := set $endpoint "tlsConfig" (dict "ca" $authority "serverName" (printf "%s-controller-0.%s" $name (include "millrace.podDomain" $))) }}
    {{- end }}
    - {{ merge (dict "port" "http" "path" $path "relabelings" (concat $relabelings ($endpoint.relabelings | default list))) $endpoint | toJson }}
    {{- end }}
    {{- end }}
{{- end }}

{{- $rules := $metrics.rules | default dict }}
{{- if $rules.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ merge dict ($rules.labels | default dict) $labels | toJson }}
spec:
  {{- .Files.Get "files/alerts.yml" | nindent 2 }}
{{- end }}
