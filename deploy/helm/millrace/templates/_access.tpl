{{- /* Who may do what: ACLs, and the login of Prometheus (decision 111). */}}

{{- /* Not empty if the values name the authorizer themselves, even as none. */}}
{{- define "millrace.ownAuthorizer" -}}
{{- range list .Values.config .Values.controllers.config .Values.nodes.config }}
{{- if hasKey (. | default dict) "authorizer.class.name" }}true{{ end }}
{{- end }}
{{- range .Values.extraEnv }}{{ if hasSuffix "_AUTHORIZER_CLASS_NAME" .name }}true{{ end }}{{ end }}
{{- end }}

{{- /* Whether the chart gives the servers an authorizer: "true", empty, or "assumed". Without auth.acls, a release keeps
what it has, and a new one gets ACLs. Argo CD renders without the cluster, so a release that only looks new is
"assumed", and check.sh refuses that if its servers run without ACLs. */}}
{{- define "millrace.acls" -}}
{{- if and .Values.auth.secret (not (include "millrace.ownAuthorizer" .)) }}
{{- if kindIs "bool" .Values.auth.acls }}
{{- if .Values.auth.acls }}true{{ end }}
{{- else }}
{{- $existing := include "millrace.existing" . | fromJson }}
{{- $running := "" }}
{{- range $existing.sets }}{{ with .live }}{{ $running = print $running (toJson .spec.template.spec) }}{{ end }}{{ end }}
{{- if and (not $running) (not $existing.record.acls) (or $existing.sets (.Values.restore | default dict).name) }}
{{- fail "set auth.acls to true or false: the chart cannot tell whether the cluster that these volumes or this restore continue had ACLs" }}
{{- else if not $existing.sets }}assumed
{{- else if not $running }}{{ if eq $existing.record.acls "true" }}true{{ end }}
{{- else if or (contains "Authorizer\"" $running) (not (contains "\"/etc/millrace/auth\"" $running)) }}true
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The Secret with the login of Prometheus; empty if the release needs none, or its values bring their own. */}}
{{- define "millrace.metricsSecret" -}}
{{- $monitor := (.Values.metrics | default dict).podMonitor | default dict }}
{{- if and $monitor.enabled (or .Values.auth.secret .Values.tls.secret) (not ($monitor.endpoint | default dict).basicAuth) }}
{{- range .Values.extraEnv }}
{{- if hasSuffix "_HTTP_METRICS_PASSWORD" .name }}
{{- fail (printf "with %s in extraEnv, metrics.podMonitor.endpoint.basicAuth must name the same password" .name) }}
{{- end }}
{{- end }}
{{- include "millrace.name" . }}-metrics
{{- end }}
{{- end }}
