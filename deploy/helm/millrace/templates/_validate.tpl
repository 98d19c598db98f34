{{- /* Refuses values that cannot work. values.schema.json checks their form, and _volumes.tpl compares them with
the cluster. */}}
{{- define "millrace.validate" -}}
{{- $values := .Values }}
{{- $_ := set $values "restore" (merge (default dict $values.restore) (dict "name" "" "finished" false)) }}
{{- if not (regexMatch "^[A-Za-z0-9_-]{22}$" $values.clusterId) }}
{{- fail "clusterId must be 22 characters of URL-safe base64: head -c 16 /dev/urandom | basenc --base64url | cut -c 1-22" }}
{{- end }}
{{- if not $values.image.repository }}
{{- fail "image.repository is required: build the image with deploy/container/build.sh and push it to your registry" }}
{{- end }}

{{- $ids := include "millrace.nodeIds" . | splitList " " }}
{{- if ne (len $ids) (len (uniq $ids)) }}
{{- fail "nodes.zones: the ids of two zones overlap; give each zone a firstId of its own, such as 100, 200 and 300" }}
{{- end }}
{{- $zones := list "" }}
{{- range $values.nodes.zones }}{{ $zones = append $zones .name }}{{ end }}
{{- if or (not (has $values.nodes.updateZone $zones)) (ne (len $zones) (len (uniq $zones))) }}
{{- fail "nodes.zones must have different names, and nodes.updateZone must be one of them or empty" }}
{{- end }}

{{- range list $values.config $values.controllers.config $values.nodes.config }}
{{- range $key, $value := . }}
{{- if and (kindIs "map" $value) (not (contains "." $key)) }}
{{- fail (printf "config: %s is not a setting. Write each name as one key, and escape its dots in --set: 'config.log\\.retention\\.hours=72'" $key) }}
{{- end }}
{{- end }}
{{- end }}

{{- if and $values.auth.alternateSecret (not $values.auth.secret) }}
{{- fail "auth.alternateSecret needs auth.secret" }}
{{- end }}

{{- with $values.external }}
{{- if and .loadBalancerSourceRanges (eq .type "NodePort") }}
{{- fail "external.loadBalancerSourceRanges would not restrict the type NodePort" }}
{{- end }}
{{- if and .type (not $values.auth.secret) (not .allowAnonymous) }}
{{- fail "external.type would let anybody use the cluster: set auth.secret, or external.allowAnonymous=true" }}
{{- end }}
{{- if and (eq .type "LoadBalancer") (not (contains "{id}" .host)) }}
{{- fail "external.host must name each node's load balancer, such as node-{id}.example.com" }}
{{- end }}
{{- end }}

{{- $names := list }}
{{- $controllers := dict "name" (print (include "millrace.name" .) "-controller") }}
{{- range $set := append (include "millrace.nodeSets" . | fromYamlArray) $controllers }}
{{- if gt (len $set.name) 52 }}
{{- fail (printf "%s is longer than the 52 characters of a StatefulSet's name: shorten the release's, or set fullnameOverride" $set.name) }}
{{- end }}
{{- if has $set.name $names }}
{{- fail (printf "nodes.zones: two zones would share the StatefulSet %s and its volumes" $set.name) }}
{{- end }}
{{- $names = append $names $set.name }}
{{- end }}

{{- include "millrace.validateStore" . }}

{{- if and $values.restore.finished (not $values.restore.name) }}
{{- fail "restore.finished needs restore.name" }}
{{- end }}
{{- end }}
