{{- /* drain runs before an upgrade or rollback; remove and then roll run after it. They run every time, because a
rendering cannot know the release that it will replace. They would disturb a restore, which has none.

Argo CD starts PostSync hooks only once all pods are healthy. So roll, which repairs pods, is a part of its Sync. */}}
{{- if not (include "millrace.restoring" .) }}
{{- $name := include "millrace.name" . }}
{{- $steps := dict
    "drain" (dict "helm" "pre-upgrade,pre-rollback" "argo" "PreSync" "account" "drain" "scripts" (list "kubernetes" "check" "scale"))
    "remove" (dict "helm" "post-upgrade,post-rollback" "argo" "PostSync" "account" "roll" "scripts" (list "kubernetes" "check" "scale"))
    "roll" (dict "helm" "post-install,post-upgrade,post-rollback" "argo" "Sync" "account" "roll" "scripts" (list "kubernetes" "roll")) }}
{{- $role := deepCopy (.Values.hooks | default dict) }}
{{- $defaults := pick .Values.controllers "nodeSelector" "tolerations" }}
{{- range $key, $value := set $defaults "resources" (dict "requests" (dict "cpu" "10m" "memory" "64Mi")) }}
{{- $_ := set $role $key (get $role $key | default $value) }}
{{- end }}
{{- $labels := dict "app.kubernetes.io/name" "millrace-hook" "app.kubernetes.io/instance" $name }}

{{- range $step, $hook := $steps }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $step }}
  labels: {{ include "millrace.labels" $ }}
  annotations:
    helm.sh/hook: {{ $hook.helm }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    argocd.argoproj.io/hook: {{ $hook.argo }}
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
spec:
  backoffLimit: 0
  # If its machine is drained, the Job continues on another.
  podFailurePolicy:
    rules:
      - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
  template:
    {{- include "millrace.pod" (dict "root" $ "role" $role "labels" $labels "step" $step) | nindent 4 }}
      serviceAccountName: {{ $role.serviceAccountName | default (print $name "-" $hook.account) | quote }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      nodeSelector: {{ toJson $role.nodeSelector }}
      affinity: {{ $role.affinity | default dict | toJson }}
      containers:
        - {{ include "millrace.container" (dict "root" $ "role" $role "scripts" $hook.scripts) | indent 10 | trim }}
          args: [{{ $step }}]
          env:
            {{- include "millrace.environment" $ | nindent 12 }}
            - {name: NAMESPACE, value: {{ quote $.Release.Namespace }}}
            - {name: INSTANCE, value: {{ quote $name }}}
            - {name: IMAGE, value: {{ include "millrace.image" $ | quote }}}
            - {name: NODE_ADDRESSES, value: {{ include "millrace.nodeAddresses" $ | quote }}}
            - {name: NODE_IDS, value: {{ include "millrace.nodeIds" $ | quote }}}
            - {name: NODE_PODS, value: {{ include "millrace.nodePods" $ | quote }}}
            - {name: ADDRESS_DELAY, value: {{ include "millrace.addressDelay" $ | quote }}}
            - {name: MIN_READY, value: {{ int $.Values.minReadySeconds | quote }}}
            - {name: UPDATE_ZONE, value: {{ quote $.Values.nodes.updateZone }}}
{{- end }}

{{- /* The account of drain is a hook, because it is needed before anything else is applied. That of roll is not,
because roll continues after Helm has timed out and has deleted its other hooks. */}}
{{- if not $role.serviceAccountName }}
{{- $pods := regexReplaceAll "[0-9]+=" (include "millrace.nodePods" .) "" | splitList " " }}
{{- range until (int .Values.controllers.replicas) }}{{ $pods = append $pods (printf "%s-controller-%d" $name .) }}{{ end }}
{{- range $account := list "drain" "roll" }}
{{- range $kind := list "ServiceAccount" "Role" "RoleBinding" }}
---
apiVersion: {{ ternary "v1" "rbac.authorization.k8s.io/v1" (eq $kind "ServiceAccount") }}
kind: {{ $kind }}
metadata:
  name: {{ $name }}-{{ $account }}
  labels: {{ include "millrace.labels" $ }}
  {{- if eq $account "drain" }}
  annotations:
    helm.sh/hook: {{ $steps.drain.helm }}
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    argocd.argoproj.io/hook: {{ $steps.drain.argo }}
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
  {{- end }}
{{- if eq $kind "Role" }}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  {{- if eq $account "roll" }}
  - {apiGroups: [""], resources: [pods], verbs: [delete], resourceNames: {{ toJson $pods }}}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create], resourceNames: {{ toJson $pods }}}
  {{- end }}
{{- else if eq $kind "RoleBinding" }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-{{ $account }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-{{ $account }}, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
