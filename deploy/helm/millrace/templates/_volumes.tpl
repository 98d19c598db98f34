{{- /* A server's data is on the claim data-SET-INDEX, and its id is the first id of SET plus INDEX. These templates
refuse values that would separate an id from its data. lookup finds nothing for helm template. */}}

{{- /* What the cluster holds of this release, as JSON:
  sets     by name, of each StatefulSet that exists or has left claims: firstId, indexes, and live (its object, if any)
  record   the data of the ConfigMap millrace.volumeRecord; empty if no set is left */}}
{{- define "millrace.existing" -}}
{{- $release := .Release }}
{{- $prefix := include "millrace.name" . }}
{{- $record := (lookup "v1" "ConfigMap" $release.Namespace (print $prefix "-volumes")).data | default dict }}
{{- $firstIds := fromJson ($record.firstIds | default "{}") }}
{{- $_ := set $firstIds (print $prefix "-controller") 0 }}
{{- $_ := set $firstIds (print $prefix "-node") 100 }}
{{- $selector := include "millrace.selector" . | fromYaml }}
{{- $sets := dict }}
{{- range (lookup "apps/v1" "StatefulSet" $release.Namespace "").items }}
{{- $labels := .spec.selector.matchLabels | default dict }}
{{- $annotations := .metadata.annotations | default dict }}
{{- if deepEqual $selector (pick $labels "app.kubernetes.io/name" "app.kubernetes.io/instance") }}
{{- $firstId := int (index .metadata.annotations "millrace/first-id") }}
{{- $_ := set $sets .metadata.name (dict "firstId" $firstId "indexes" (until (int .spec.replicas)) "live" .) }}
{{- else if and (eq (get $annotations "meta.helm.sh/release-name") $release.Name) (eq (get $annotations "millrace/cluster-id") $.Values.clusterId) }}
{{- fail (printf "nameOverride and fullnameOverride are fixed at installation; the claims belong to the name %s" (get $labels "app.kubernetes.io/instance")) }}
{{- end }}
{{- end }}
{{- range (lookup "v1" "PersistentVolumeClaim" $release.Namespace "").items }}
{{- $name := regexReplaceAll "^data-(.*)-[0-9]+$" .metadata.name "${1}" }}
{{- if and (ne $name .metadata.name) (or (hasKey $sets $name) (hasKey $firstIds $name)) }}
{{- $set := get $sets $name | default (dict "firstId" (get $firstIds $name) "indexes" list) }}
{{- $_ := set $set "indexes" (concat $set.indexes (list (int (regexFind "[0-9]+$" .metadata.name)))) }}
{{- $_ := set $sets $name $set }}
{{- end }}
{{- end }}
{{- toJson (dict "sets" $sets "record" (ternary $record dict (not (empty $sets)))) }}
{{- end }}

{{- /* The arguments and variables of a StatefulSet that choose a server's id or directories, as sorted JSON. */}}
{{- define "millrace.placement" -}}
{{- $container := first .spec.template.spec.containers }}
{{- $found := list }}
{{- range $container.args }}
{{- if regexMatch "^--set=(log\\.dirs?|metadata\\.log\\.dir|node\\.id)=" . }}{{ $found = append $found . }}{{ end }}
{{- end }}
{{- range $container.env }}
{{- if regexMatch "^(KAFKA|KAFKA_CFG|MILLRACE)_(LOG_DIRS?|METADATA_LOG_DIR|NODE_ID)$" .name }}
{{- $found = append $found (printf "%s=%s" .name (.value | default "?")) }}
{{- end }}
{{- end }}
{{- toJson (sortAlpha $found) }}
{{- end }}

{{- /* Takes root, existing and wanted (the rendered StatefulSets). */}}
{{- define "millrace.validateVolumes" -}}
{{- $values := .root.Values }}
{{- $existing := .existing }}
{{- $claims := dict }}
{{- range $wanted := .wanted }}
{{- $name := $wanted.metadata.name }}
{{- $firstId := int (index $wanted.metadata.annotations "millrace/first-id") }}
{{- range until (int $wanted.spec.replicas) }}
{{- $_ := set $claims (toString (add $firstId .)) (printf "data-%s-%d" $name .) }}
{{- end }}
{{- with get $existing.sets $name }}
{{- if ne (int .firstId) $firstId }}
{{- fail (printf "nodes.zones: the firstId of %s is fixed at %d; its volumes belong to those ids" $name (int .firstId)) }}
{{- end }}
{{- if and .live (ne (include "millrace.placement" .live) (include "millrace.placement" $wanted)) }}
{{- fail (printf "the servers of %s would not find their data: their directories and ids are fixed at installation, with %s, but these values give %s" $name (include "millrace.placement" .live) (include "millrace.placement" $wanted)) }}
{{- end }}
{{- end }}
{{- end }}

{{- range $name, $set := $existing.sets }}
{{- range $set.indexes }}
{{- $id := toString (add $set.firstId .) }}
{{- $claim := printf "data-%s-%d" $name (int .) }}
{{- if and (hasKey $claims $id) (ne (get $claims $id) $claim) }}
{{- fail (printf "nodes.zones: id %s has its data on the claim %s, but these values would start it on %s. Give a new or renamed zone ids of its own. The id of a removed node is free once its claim is deleted" $id $claim (get $claims $id)) }}
{{- end }}
{{- if and (include "millrace.restoring" $.root) $set.live (lt (int .) (int $set.live.spec.replicas)) (not (hasKey $claims $id)) }}
{{- fail (printf "node %s cannot be drained during a restore: finish the restore first" $id) }}
{{- end }}
{{- end }}
{{- end }}

{{- $fixed := deepCopy $existing.record }}
{{- with (get $existing.sets (print (include "millrace.name" .root) "-controller") | default dict).live }}
{{- $_ := set $fixed "clusterId" (index .metadata.annotations "millrace/cluster-id") }}
{{- $_ := set $fixed "controllers" ($fixed.controllers | default (toString (int .spec.replicas))) }}
{{- end }}
{{- if and $fixed.controllers (ne (int $fixed.controllers) (int $values.controllers.replicas)) }}
{{- fail (printf "controllers.replicas is fixed at installation; it is %s" $fixed.controllers) }}
{{- end }}
{{- if and $fixed.clusterId (ne $fixed.clusterId $values.clusterId) }}
{{- fail (printf "clusterId is fixed at installation; it is %s" $fixed.clusterId) }}
{{- end }}

{{- with $existing.record }}
{{- $same := eq .restoreName $values.restore.name }}
{{- if and .restoreName (not $values.restore.name) }}
{{- fail (printf "restore.name must stay %s, so that no controller starts with metadata from before that restore" .restoreName) }}
{{- else if and (not $same) $values.restore.finished }}
{{- fail "a restore with a new restore.name must begin with restore.finished=false" }}
{{- else if and $same (eq .restoreFinished "true") (not $values.restore.finished) }}
{{- fail (printf "the restore %s is finished: keep restore.finished=true, or begin another with a new restore.name" .restoreName) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The record outlives the release and its StatefulSets, as the claims do. Takes root, existing and wanted. */}}
{{- define "millrace.volumeRecord" -}}
{{- $values := .root.Values }}
{{- $firstIds := dict }}
{{- range $name, $set := .existing.sets }}{{ $_ := set $firstIds $name (int $set.firstId) }}{{ end }}
{{- range .wanted }}{{ $_ := set $firstIds .metadata.name (int (index .metadata.annotations "millrace/first-id")) }}{{ end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "millrace.name" .root }}-volumes
  labels: {{ include "millrace.labels" .root }}
  annotations:
    helm.sh/resource-policy: keep
data:
  clusterId: {{ $values.clusterId | quote }}
  controllers: {{ int $values.controllers.replicas | quote }}
  firstIds: {{ toJson $firstIds | quote }}
  acls: {{ contains "Authorizer\"" (toJson .wanted) | quote }}
  restoreName: {{ $values.restore.name | quote }}
  restoreFinished: {{ $values.restore.finished | quote }}
{{- end }}
