{{- /* A StatefulSet of servers. Takes root, component (controller or node), role (its values), set (name,
replicas, firstId and perhaps zone), acls (see millrace.acls) and revision (a digest of its pods' template). */}}
{{- define "millrace.statefulSet" -}}
{{- $root := .root }}
{{- $values := $root.Values }}
{{- $name := include "millrace.name" $root }}
{{- $node := eq .component "node" }}
{{- $external := and $node $values.external.type }}
{{- $links := and $node ($values.mirror | default dict).secret }}
{{- $registry := and $node ($values.schemaRegistry | default dict).enabled }}
{{- $protocol := include "millrace.protocol" $root }}
{{- $config := mergeOverwrite (deepCopy $values.config) .role.config (include "millrace.storeConfig" $root | fromYaml) }}
{{- $scheme := ternary "HTTPS" "HTTP" (eq (toString (index $config "http.ssl.enable")) "true") }}
{{- $restoring := include "millrace.restoring" $root }}
{{- $labels := include "millrace.selector" $root | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/component" .component }}
{{- $selector := merge (dict "millrace/set" .set.name) $labels }}
{{- $podLabels := deepCopy $selector }}
{{- if and $values.tls.secret (ne (toString (index $config "http.ssl.enable")) "false") }}
{{- $_ := set $podLabels "millrace/metrics-scheme" "https" }}
{{- end }}
{{- $machines := deepCopy .role.nodeSelector }}
{{- with .set.zone }}{{ $_ := set $machines "topology.kubernetes.io/zone" . }}{{ end }}
{{- $affinity := deepCopy .role.affinity }}
{{- if $values.separateMachines }}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $labels) }}
{{- $terms := append (dig "podAntiAffinity" $required list $affinity) $apart }}
{{- $affinity = mergeOverwrite $affinity (dict "podAntiAffinity" (dict $required $terms)) }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .set.name }}
  labels: {{ merge dict $labels (include "millrace.labels" $root | fromJson) | toJson }}
  annotations:
    millrace/first-id: {{ .set.firstId | quote }}
    millrace/cluster-id: {{ $values.clusterId | quote }}
    {{- range $key, $value := include "millrace.afterChecks" $root | fromJson }}
    {{ $key }}: {{ quote $value }}
    {{- end }}
spec:
  serviceName: {{ $name }}-pods
  replicas: {{ int .set.replicas }}
  # No controller is ready before a majority runs.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int $values.minReadySeconds }}
  # The Job {{ $name }}-roll replaces outdated pods. Kubernetes would do so in all zones at once, and beside a server that is down.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    {{- include "millrace.pod" (dict "root" $root "role" .role "labels" $podLabels) | nindent 4 }}
        - name: node-addresses
          configMap: {name: {{ $name }}-nodes, optional: true}
        {{- with $links }}
        # Optional, so that nodes still start when the Secret has been deleted after a migration.
        - name: links
          secret: {secretName: {{ quote . }}, defaultMode: 288, optional: true}
        {{- end }}
        {{- include "millrace.storeVolumes" $root | indent 8 }}
      {{- with .role.serviceAccountName | default ($values.store | default dict).serviceAccount }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      terminationGracePeriodSeconds: 120
      nodeSelector: {{ toJson $machines }}
      affinity: {{ toJson $affinity }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ toJson $selector }}
        {{- end }}
      containers:
        - {{ include "millrace.container" (dict "root" $root "role" .role "scripts" (list "start")) | indent 10 | trim }}
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: node-addresses, mountPath: /etc/millrace/nodes, readOnly: true}
            {{- if $links }}
            - {name: links, mountPath: /etc/millrace/links, readOnly: true}
            {{- end }}
            {{- include "millrace.storeMounts" $root | indent 12 }}
          args:{{ if not $config }} []{{ end }}
            {{- range $key, $value := $config }}
            {{- $text := ternary $value (toJson $value) (kindIs "string" $value) }}
            {{- if kindIs "slice" $value }}{{ $text = join "," $value }}{{ end }}
            - {{ include "millrace.literal" (printf "--set=%s=%s" $key $text) }}
            {{- end }}
          env:
            {{- include "millrace.environment" $root | nindent 12 }}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: NODE_ADDRESSES
              valueFrom: {configMapKeyRef: {name: {{ $name }}-nodes, key: addresses, optional: true}}
            - {name: ADDRESS_DELAY, value: {{ include "millrace.addressDelay" $root | quote }}}
            - {name: REVISION, value: {{ .revision | quote }}}
            - {name: FIRST_ID, value: {{ .set.firstId | quote }}}
            - {name: CLUSTER_ID, value: {{ $values.clusterId | quote }}}
            - {name: KAFKA_CLUSTER_NAME, value: {{ printf "%s.%s" $name $root.Release.Namespace | quote }}}
            - name: KAFKA_MACHINE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - {name: KAFKA_PROCESS_ROLES, value: {{ ternary "broker" "controller" $node }}}
            - {name: KAFKA_CONTROLLER_QUORUM_VOTERS, value: {{ include "millrace.voters" $root | quote }}}
            - name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP
              value: CONTROLLER:{{ $protocol }},INTERNAL:{{ $protocol }},EXTERNAL:{{ $protocol }}
            {{- if $node }}
            - {name: KAFKA_LISTENERS, value: "INTERNAL://:9092{{ if $external }},EXTERNAL://:9094{{ end }}"}
            - {name: KAFKA_INTER_BROKER_LISTENER_NAME, value: INTERNAL}
            {{- else }}
            - {name: KAFKA_CONSOLE_NODE_LISTENER_NAME, value: INTERNAL}
            {{- end }}
            {{- if .acls }}
            - {name: KAFKA_AUTHORIZER_CLASS_NAME, value: org.apache.kafka.metadata.authorizer.StandardAuthorizer}
            {{- end }}
            {{- with include "millrace.metricsSecret" $root }}
            - name: KAFKA_HTTP_METRICS_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ . }}, key: token}}
            {{- end }}
            {{- if $registry }}
            - {name: KAFKA_SCHEMA_REGISTRY_LISTENER, value: "http{{ if $values.tls.secret }}s{{ end }}://:8081"}
            {{- end }}
            {{- with .set.zone }}
            - {name: KAFKA_BROKER_RACK, value: {{ quote . }}}
            {{- end }}
            {{- if $external }}
            {{- with $values.external }}
            - name: EXTERNAL_HOST
              {{- if .host }}
              value: {{ quote .host }}
              {{- else }}
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
              {{- end }}
            {{- if eq .type "NodePort" }}
            - {name: NODE_PORT_BASE, value: {{ int .nodePortBase | quote }}}
            {{- else }}
            - {name: EXTERNAL_PORT, value: {{ int .port | quote }}}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- if or $restoring (and $values.restore.name (not $node)) }}
            - {name: RESTORE_NAME, value: {{ $values.restore.name | quote }}}
            - {name: RESTORE_FINISHED, value: {{ $values.restore.finished | quote }}}
            - {name: RESTORE_SCRIPT, value: {{ include "millrace.literal" ($root.Files.Get "files/restore.sh") }}}
            {{- end }}
            {{- if $restoring }}
            - {name: NODE_PODS, value: {{ regexReplaceAll "[0-9]+=" (include "millrace.nodePods" $root) "" | quote }}}
            {{- end }}
            {{- range $values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: kafka, containerPort: {{ ternary 9092 9093 $node }}}
            - {name: http, containerPort: {{ ternary 9644 9645 $node }}}
            {{- if $registry }}
            - {name: registry, containerPort: 8081}
            {{- end }}
            {{- if $external }}
            - {name: external, containerPort: 9094}
            {{- end }}
          # Only readiness depends on other pods: a server is never restarted because it waits or catches up. The
          # startup probe allows an hour for the recovery of logs. During a restore, a server waits for the operator.
          {{- if not $restoring }}
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
          {{- end }}
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .role.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .role.storage.size | quote }}
{{- end }}
