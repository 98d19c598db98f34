{{- /* The spec of a hook's Job. Takes root, role (the values of hooks), step, account, scripts and deadline. */}}
{{- define "millrace.job" -}}
{{- $root := .root }}
{{- $name := include "millrace.name" $root }}
{{- $labels := dict "app.kubernetes.io/name" "millrace-hook" "app.kubernetes.io/instance" $name -}}
backoffLimit: 0
activeDeadlineSeconds: {{ .deadline }}
# If its machine is drained, the Job continues on another.
podFailurePolicy:
  rules:
    - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
template:
  {{- include "millrace.pod" (dict "root" $root "role" .role "labels" $labels "step" .step) | nindent 2 }}
    serviceAccountName: {{ .role.serviceAccountName | default (print $name "-" .account) | quote }}
    restartPolicy: Never
    terminationGracePeriodSeconds: 1
    nodeSelector: {{ toJson .role.nodeSelector }}
    affinity: {{ .role.affinity | default dict | toJson }}
    containers:
      - {{ include "millrace.container" . | indent 8 | trim }}
        args: [{{ .step }}]
        env:
          {{- include "millrace.environment" $root | nindent 10 }}
          - {name: NAMESPACE, value: {{ quote $root.Release.Namespace }}}
          - {name: INSTANCE, value: {{ quote $name }}}
          - {name: IMAGE, value: {{ include "millrace.image" $root | quote }}}
          - {name: NODE_ADDRESSES, value: {{ include "millrace.nodeAddresses" $root | quote }}}
          - {name: NODE_IDS, value: {{ include "millrace.nodeIds" $root | quote }}}
          - {name: NODE_PODS, value: {{ include "millrace.nodePods" $root | quote }}}
          - {name: ADDRESS_DELAY, value: {{ include "millrace.addressDelay" $root | quote }}}
          - {name: MIN_READY, value: {{ int $root.Values.minReadySeconds | quote }}}
          - {name: UPDATE_ZONE, value: {{ quote $root.Values.nodes.updateZone }}}
          {{- if eq .step "drain" }}
          - {name: ACLS, value: {{ include "millrace.acls" $root | quote }}}
          {{- end }}
          - {name: DEADLINE, value: {{ quote .deadline }}}
{{- end }}
