# Gives each server its name. Servers must reach each other in order to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "millrace.name" . }}-pods
  labels: {{ include "millrace.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "millrace.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 9644, targetPort: http}
---
# Where clients connect first. A node that is not ready may still serve, for example while no controller is active.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "millrace.name" . }}
  labels: {{ include "millrace.labels" . }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "millrace.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    {{- if (.Values.schemaRegistry | default dict).enabled }}
    - {name: registry, port: 8081, targetPort: registry}
---
# HTTP clients do not try another node after a failure, as Kafka's do, so this Service has only the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "millrace.name" . }}-registry
  labels: {{ include "millrace.labels" . }}
spec:
  selector:
    {{- include "millrace.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - {name: registry, port: 8081, targetPort: registry}
    {{- end }}

{{- $external := .Values.external }}
{{- if $external.type }}
{{- $annotations := merge (include "millrace.afterChecks" . | fromJson) $external.annotations }}
{{- $options := "argocd.argoproj.io/sync-options" }}
{{- if and (include "millrace.inWaves" .) (get $external.annotations $options) }}
{{- $_ := set $annotations $options (print (get $external.annotations $options) "," (get $annotations $options)) }}
{{- end }}
{{- range $set := include "millrace.nodeSets" . | fromYamlArray }}
{{- range $index := until (int $set.replicas) }}
{{- $id := add $set.firstId $index }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "millrace.name" $ }}-external-{{ $id }}
  labels: {{ include "millrace.labels" $ }}
  annotations: {{ toJson $annotations | replace "{id}" (toString $id) }}
spec:
  type: {{ $external.type }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $set.name }}-{{ $index }}
  ports:
    - name: kafka
      port: {{ int $external.port }}
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.nodePortBase $id }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
