{{- $name := include "millrace.name" . }}
{{- $labels := include "millrace.labels" . | fromJson }}
{{- $metrics := .Values.metrics | default dict }}

{{- $monitor := $metrics.podMonitor | default dict }}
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
    {{- $endpoint := $monitor.endpoint | default dict }}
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
