{{- include "millrace.validate" . }}
{{- $controllers := dict "name" (print .Release.Name "-controller") "replicas" .Values.controllers.replicas }}
{{- $_ := set $controllers "firstId" 0 }}
{{- $manifests := list (include "millrace.statefulSet"
    (dict "root" . "component" "controller" "role" .Values.controllers "set" $controllers "rolls" true)) }}

{{- /* Kubernetes updates StatefulSets at the same time and without regard to disruption budgets. That would take down
a replica in every zone at once, so only one zone may roll. */}}
{{- $sets := include "millrace.nodeSets" . | fromYamlArray }}
{{- range $sets }}
{{- $rolls := or (eq (len $sets) 1) (eq .zone $.Values.nodes.updateZone) }}
{{- $manifests = append $manifests (include "millrace.statefulSet"
    (dict "root" $ "component" "node" "role" $.Values.nodes "set" . "rolls" $rolls)) }}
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
  name: {{ $.Release.Name }}-{{ . }}
  labels:
    {{- include "millrace.selector" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "millrace.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ . }}
{{- end }}
