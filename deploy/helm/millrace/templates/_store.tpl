{{- /* The object store. */}}

{{- /* The servers' settings for it, as YAML. */}}
{{- define "millrace.storeConfig" -}}
{{- with .Values.store }}
{{- if .claim }}
remote.storage.url: file:///var/lib/millrace-store
{{- end }}
{{- range $value, $key := dict "url" "url" "endpoint" "s3.endpoint" "region" "s3.region" }}
{{- with get $.Values.store $value }}
remote.storage.{{ $key }}: {{ quote . }}
{{- end }}
{{- end }}
{{- if .secret }}
remote.storage.s3.credentials.file: /etc/millrace/store/credentials
{{- end }}
{{- if .caSecret }}
remote.storage.s3.ca.file: /etc/millrace/store-ca/ca.crt
{{- end }}
{{- end }}
{{- end }}

{{- define "millrace.storeVolumes" -}}
{{- with .Values.store }}
{{- range $name, $secret := dict "store" .secret "store-ca" .caSecret }}
{{- with $secret }}
- name: {{ $name }}
  secret: {secretName: {{ quote . }}, defaultMode: 288}
{{- end }}
{{- end }}
{{- with .claim }}
- name: store-folder
  persistentVolumeClaim: {claimName: {{ quote . }}}
{{- end }}
{{- end }}
{{- end }}

{{- define "millrace.storeMounts" -}}
{{- with .Values.store }}
{{- range $name, $secret := dict "store" .secret "store-ca" .caSecret }}
{{- if $secret }}
- {name: {{ $name }}, mountPath: /etc/millrace/{{ $name }}, readOnly: true}
{{- end }}
{{- end }}
{{- if .claim }}
- {name: store-folder, mountPath: /var/lib/millrace-store}
{{- end }}
{{- end }}
{{- end }}

{{- define "millrace.validateStore" -}}
{{- $values := .Values }}
{{- with $values.store }}
{{- if and .url .claim }}
{{- fail "store.url and store.claim are two stores: set one" }}
{{- end }}
{{- if and (not .url) (or .endpoint .region .secret .caSecret .serviceAccount) }}
{{- fail "store.endpoint, region, secret, caSecret and serviceAccount need store.url" }}
{{- end }}
{{- end }}
{{- range $role := list "controllers" "nodes" }}
{{- if hasKey (index $values $role).config "remote.storage.url" }}
{{- fail (printf "%s.config has remote.storage.url, but all servers need the same store: set store.url" $role) }}
{{- end }}
{{- end }}
{{- range $key, $_ := include "millrace.storeConfig" . | fromYaml }}
{{- if or (hasKey $values.config $key) (hasKey $values.controllers.config $key) (hasKey $values.nodes.config $key) }}
{{- fail (printf "%s follows from the values of store: remove it from config" $key) }}
{{- end }}
{{- end }}
{{- end }}
