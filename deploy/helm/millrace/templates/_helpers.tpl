{{- /* With --reuse-values, a release of an earlier chart has no defaults for newer keys, so any of those may be missing. */}}

{{- /* Begins the name of every object. */}}
{{- define "millrace.name" -}}
{{ .Values.fullnameOverride | default (list .Release.Name .Values.nameOverride | compact | join "-") }}
{{- end }}

{{- /* The instance is not the release, because a parent chart may have several clusters. */}}
{{- define "millrace.selector" -}}
app.kubernetes.io/name: millrace
app.kubernetes.io/instance: {{ include "millrace.name" . }}
{{- end }}

{{- /* Of every object but pods, which a new version of the chart alone must not replace. As JSON. */}}
{{- define "millrace.labels" -}}
{{- $chart := printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- $own := dict "helm.sh/chart" $chart "app.kubernetes.io/managed-by" .Release.Service }}
{{- merge (include "millrace.selector" . | fromYaml) (.Values.commonLabels | default dict) $own | toJson }}
{{- end }}

{{- /* Every server is POD.THIS, so one wildcard certificate names them all. */}}
{{- define "millrace.podDomain" -}}
{{ include "millrace.name" . }}-pods.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "millrace.bootstrap" -}}
{{ include "millrace.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:9092
{{- end }}

{{- define "millrace.image" -}}
{{ .Values.image.repository }}:{{ toString (default .Chart.AppVersion .Values.image.tag) }}
{{- end }}

{{- define "millrace.protocol" -}}
{{ if .Values.auth.secret }}SASL_{{ end }}{{ if .Values.tls.secret }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{- /* As ID@HOST:PORT,... */}}
{{- define "millrace.voters" -}}
{{- range $i := until (int .Values.controllers.replicas) -}}
{{ if $i }},{{ end }}{{ $i }}@{{ include "millrace.name" $ }}-controller-{{ $i }}.{{ include "millrace.podDomain" $ }}:9093
{{- end -}}
{{- end }}

{{- /* The StatefulSets of nodes, as a YAML list. */}}
{{- define "millrace.nodeSets" -}}
{{- range .Values.nodes.zones }}
- name: {{ include "millrace.name" $ }}-node-{{ regexReplaceAll "[^a-z0-9]+" (lower .name) "-" }}
  zone: {{ .name | quote }}
  replicas: {{ int .replicas }}
  firstId: {{ int .firstId }}
{{- else }}
- name: {{ include "millrace.name" . }}-node
  replicas: {{ int .Values.nodes.replicas }}
  firstId: 100
{{- end }}
{{- end }}

{{- /* The ids of all nodes, separated by spaces. */}}
{{- define "millrace.nodeIds" -}}
{{- $ids := list }}
{{- range $set := include "millrace.nodeSets" . | fromYamlArray }}
{{- range until (int $set.replicas) }}{{ $ids = append $ids (add $set.firstId .) }}{{ end }}
{{- end }}
{{- join " " $ids }}
{{- end }}

{{- /* ID=POD for all nodes, separated by spaces. */}}
{{- define "millrace.nodePods" -}}
{{- $pods := list }}
{{- range $set := include "millrace.nodeSets" . | fromYamlArray }}
{{- range until (int $set.replicas) }}{{ $pods = append $pods (printf "%d=%s-%d" (add $set.firstId .) $set.name .) }}{{ end }}
{{- end }}
{{- join " " $pods }}
{{- end }}

{{- /* The addresses of the nodes, separated by commas. A profile takes 64, and the last is the clients' Service. */}}
{{- define "millrace.nodeAddresses" -}}
{{- $addresses := list }}
{{- range regexReplaceAll "[0-9]+=" (include "millrace.nodePods" .) "" | splitList " " | chunk 63 | first }}
{{- $addresses = append $addresses (printf "%s.%s:9092" . (include "millrace.podDomain" $)) }}
{{- end }}
{{- join "," $addresses }}
{{- end }}

{{- /* Seconds for which others may still get a new pod's old address. The margin is for Kubernetes to publish the new one. */}}
{{- define "millrace.addressDelay" -}}
{{- $cache := int (ternary .Values.dnsCacheSeconds 30 (hasKey .Values "dnsCacheSeconds")) }}
{{- ternary 0 (add $cache 5) (eq $cache 0) }}
{{- end }}

{{- /* Not empty while a restore holds the servers back. */}}
{{- define "millrace.restoring" -}}
{{ with .Values.restore }}{{ if and .name (not .finished) }}true{{ end }}{{ end }}
{{- end }}

{{- /* Not empty if Argo CD runs the checks in waves of its phase Sync. In PreSync they could not use a pull Secret that
the same application creates. */}}
{{- define "millrace.inWaves" -}}
{{- $preSync := (.Values.hooks | default dict).preSync }}
{{- if ternary (not $preSync) .Values.image.pullSecrets (kindIs "bool" $preSync) }}true{{ end }}
{{- end }}

{{- /* The annotations of every object that must not change before the checks have passed, as JSON. Argo CD prunes in the
reverse order of the waves, which could stop a zone's nodes before they are drained. */}}
{{- define "millrace.afterChecks" -}}
{{- if include "millrace.inWaves" . -}}
{"argocd.argoproj.io/sync-wave": "2", "argocd.argoproj.io/sync-options": "PruneLast=true"}
{{- else -}}
{}
{{- end }}
{{- end }}

{{- /* Kubernetes expands $(NAME) in commands and arguments; $$ stands for one dollar sign. */}}
{{- define "millrace.literal" -}}
{{ replace "$" "$$" . | quote }}
{{- end }}

{{- /* The Secrets that every pod gets, by their folder in /etc/millrace. As YAML. */}}
{{- define "millrace.secrets" -}}
{{- range $folder, $secret := dict "tls" .Values.tls.secret "auth" .Values.auth.secret "auth-alternate" .Values.auth.alternateSecret }}
{{- with $secret }}
{{ $folder }}: {{ quote . }}
{{- end }}
{{- end }}
{{- end }}

{{- /* What the pod templates of servers and hooks share. Takes root, role (the values of controllers, nodes or hooks),
labels, and for a hook its step. It ends with the list of volumes, which the caller may continue. */}}
{{- define "millrace.pod" -}}
{{- $values := .root.Values -}}
metadata:
  labels: {{ merge dict .labels (.role.podLabels | default dict) ($values.commonLabels | default dict) | toJson }}
  annotations: {{ .role.podAnnotations | default dict | toJson }}
spec:
  automountServiceAccountToken: {{ not (empty (or .step $values.automountServiceAccountToken)) }}
  enableServiceLinks: false
  securityContext: {{ toJson $values.podSecurityContext }}
  imagePullSecrets: {{ toJson $values.image.pullSecrets }}
  tolerations: {{ toJson .role.tolerations }}
  {{- with .role.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  volumes:
    - name: tmp
      emptyDir: {medium: Memory, sizeLimit: 64Mi}
    {{- /* Argo CD runs a hook before its first sync, which may be the one that creates the Secrets. */}}
    {{- range $folder, $secret := include "millrace.secrets" .root | fromYaml }}
    - name: {{ $folder }}
      secret: {secretName: {{ quote $secret }}, defaultMode: 288{{ if has $.step (list "start" "drain") }}, optional: true{{ end }}}
    {{- end }}
    {{- range .role.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{- /* What their containers share. Takes root, role, and scripts (names in files/, which run as one). It ends with the
list of mounts, which the caller may continue. */}}
{{- define "millrace.container" -}}
{{- $script := "" }}
{{- range prepend .scripts "profile" }}{{ $script = print $script ($.root.Files.Get (printf "files/%s.sh" .)) }}{{ end -}}
name: millrace
image: {{ include "millrace.image" .root | quote }}
imagePullPolicy: {{ .root.Values.image.pullPolicy }}
command:
  - sh
  - -c
  - {{ include "millrace.literal" $script }}
  - sh
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
resources: {{ toJson .role.resources }}
volumeMounts:
  - {name: tmp, mountPath: /tmp}
  {{- range $folder, $_ := include "millrace.secrets" .root | fromYaml }}
  - {name: {{ $folder }}, mountPath: /etc/millrace/{{ $folder }}, readOnly: true}
  {{- end }}
  {{- range .role.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{- define "millrace.environment" -}}
- {name: HOME, value: /tmp}
- {name: POD_DOMAIN, value: {{ include "millrace.podDomain" . | quote }}}
- {name: BOOTSTRAP, value: {{ include "millrace.bootstrap" . | quote }}}
- {name: CONTROLLERS, value: {{ regexReplaceAll "[0-9]+@" (include "millrace.voters" .) "" | quote }}}
- {name: PROTOCOL, value: {{ include "millrace.protocol" . }}}
- {name: MEMBER, value: {{ .Values.auth.username | quote }}}
{{- end }}
