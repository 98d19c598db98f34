{{- include "millrace.validate" . }}
{{- $controllers := dict "name" (print (include "millrace.name" .) "-controller") "replicas" .Values.controllers.replicas }}
{{- $_ := set $controllers "firstId" 0 }}
{{- $manifests := list (include "millrace.statefulSet"
    (dict "root" . "component" "controller" "role" .Values.controllers "set" $controllers)) }}
{{- range include "millrace.nodeSets" . | fromYamlArray }}
{{- $manifests = append $manifests (include "millrace.statefulSet"
    (dict "root" $ "component" "node" "role" $.Values.nodes "set" .)) }}
{{- end }}

{{- $wanted := list }}
{{- range $manifests }}
{{- $wanted = append $wanted (fromYaml .) }}
{{- . }}
{{- end }}
{{- $volumes := dict "root" . "existing" (include "millrace.existing" . | fromJson) "wanted" $wanted }}
{{- include "millrace.validateVolumes" $volumes }}
{{- include "millrace.volumeRecord" $volumes }}

{{- range list "controller" "node" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "millrace.name" $ }}-{{ . }}
  labels: {{ include "millrace.labels" $ }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "millrace.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ . }}
{{- end }}
