{{- /* These run at every upgrade, because a rendering cannot know the release that it will replace in a rollback.
They need a running cluster, so a restore has none. */}}
{{- if not (include "millrace.restoring" .) }}
{{- range $step, $when := dict "drain" "pre" "remove" "post" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $.Release.Name }}-{{ $step }}
  labels:
    {{- include "millrace.selector" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $when }}-upgrade,{{ $when }}-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/name: millrace-hook
        app.kubernetes.io/instance: {{ $.Release.Name }}
    spec:
      {{- include "millrace.pod" (dict "root" $ "role" $.Values.controllers) | nindent 6 }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      nodeSelector: {{ toJson $.Values.controllers.nodeSelector }}
      containers:
        - {{ include "millrace.container" (dict "root" $ "script" "files/scale.sh") | indent 10 | trim }}
          args: [{{ $step }}]
          env:
            {{- include "millrace.environment" $ | nindent 12 }}
            - {name: NODE_IDS, value: {{ include "millrace.nodeIds" $ | quote }}}
            - {name: NODE_PODS, value: {{ include "millrace.nodePods" $ | quote }}}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
          volumeMounts:
            {{- include "millrace.mounts" $ | nindent 12 }}
{{- end }}
{{- end }}
