# Gives each server its name. Servers must reach each other in order to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-pods
  labels:
    {{- include "millrace.selector" . | nindent 4 }}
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
  name: {{ .Release.Name }}
  labels:
    {{- include "millrace.selector" . | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "millrace.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    {{- if (.Values.schemaRegistry | default dict).enabled }}
    - {name: registry, port: 8081, targetPort: registry}
    {{- end }}

{{- $external := .Values.external }}
{{- if $external.type }}
{{- range $set := include "millrace.nodeSets" . | fromYamlArray }}
{{- range $index := until (int $set.replicas) }}
{{- $id := add $set.firstId $index }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-external-{{ $id }}
  labels:
    {{- include "millrace.selector" $ | nindent 4 }}
  annotations: {{ toJson $external.annotations | replace "{id}" (toString $id) }}
spec:
  type: {{ $external.type }}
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
