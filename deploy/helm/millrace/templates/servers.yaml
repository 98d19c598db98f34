{{- include "millrace.validate" . }}
{{- $controllers := dict "name" (print (include "millrace.name" .) "-controller") "replicas" .Values.controllers.replicas }}
{{- $_ := set $controllers "firstId" 0 }}
{{- $sets := list (dict "root" . "component" "controller" "role" .Values.controllers "set" $controllers) }}
{{- range include "millrace.nodeSets" . | fromYamlArray }}
{{- $sets = append $sets (dict "root" $ "component" "node" "role" $.Values.nodes "set" .) }}
{{- end }}

{{- $acls := include "millrace.acls" . }}
{{- $wanted := list }}
{{- $data := dict "addresses" (include "millrace.nodeAddresses" .) }}
{{- range $sets }}
{{- $_ := set . "acls" $acls }}
{{- $template := (include "millrace.statefulSet" (set . "revision" "") | fromYaml).spec.template }}
{{- $manifest := include "millrace.statefulSet" (set . "revision" (toJson $template | sha256sum | trunc 16)) }}
{{- $wanted = append $wanted (fromYaml $manifest) }}
{{- $manifest }}
{{- /* The nodes that updateZone holds back are meant to differ. */}}
{{- if or (eq .component "controller") (has $.Values.nodes.updateZone (list "" .set.zone)) }}
{{- $_ := set $data (print "revision-" .set.name) .revision }}
{{- end }}
{{- end }}
---
# What running servers learn without a restart: the nodes' addresses for the millrace command, and the revision that the
# pods of each StatefulSet should have.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "millrace.name" . }}-nodes
  labels: {{ include "millrace.labels" . }}
  annotations: {{ include "millrace.afterChecks" . }}
data: {{ toJson $data }}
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
  annotations: {{ include "millrace.afterChecks" $ }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "millrace.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ . }}
{{- end }}
