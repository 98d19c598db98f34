{{- /* start and drain run before an upgrade or rollback; remove and then roll run after it. They run every time, because
a rendering cannot know the release that it will replace. They would disturb a restore, which has none.

Argo CD starts PostSync hooks only once all pods are healthy. So roll, which repairs pods, is a part of its Sync. */}}
{{- if not (include "millrace.restoring" .) }}
{{- $name := include "millrace.name" . }}
{{- $inWaves := include "millrace.inWaves" . }}
{{- $before := dict "helm" "pre-upgrade,pre-rollback" "argo" (ternary "PreSync" "Sync" (empty $inWaves)) "account" "drain" }}
{{- $replacement := add 300 .Values.minReadySeconds (include "millrace.addressDelay" .) }}
{{- $steps := dict
    "start" (merge (dict "weight" -1 "wave" 0 "perServer" 0 "scripts" (list "started")) $before)
    "drain" (merge (dict "weight" 0 "wave" 1 "perServer" 3600 "scripts" (list "kubernetes" "check" "scale")) $before)
    "remove" (dict "helm" "post-upgrade,post-rollback" "argo" "PostSync" "account" "roll"
        "weight" 0 "wave" 0 "perServer" 30 "scripts" (list "kubernetes" "check" "scale"))
    "roll" (dict "helm" "post-install,post-upgrade,post-rollback" "argo" "Sync" "account" "roll"
        "weight" 0 "wave" 2 "perServer" $replacement "scripts" (list "kubernetes" "roll")) }}
{{- $role := deepCopy (.Values.hooks | default dict) }}
{{- range $key, $value := pick .Values.controllers "nodeSelector" "tolerations" "resources" }}
{{- $_ := set $role $key (get $role $key | default $value) }}
{{- end }}
{{- $servers := add (include "millrace.nodeIds" . | splitList " " | len) .Values.controllers.replicas }}

{{- range $step, $hook := $steps }}
{{- $deadline := get ($role.deadlineSeconds | default dict) $step | default (add 600 (mul $servers $hook.perServer)) }}
{{- range $key, $value := dict "root" $ "role" $role "step" $step "deadline" (int $deadline) }}{{ $_ := set $hook $key $value }}{{ end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $step }}
  labels: {{ include "millrace.labels" $ }}
  annotations:
    helm.sh/hook: {{ $hook.helm }}
    helm.sh/hook-weight: {{ quote $hook.weight }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    argocd.argoproj.io/hook: {{ $hook.argo }}
    argocd.argoproj.io/sync-wave: {{ ternary $hook.weight $hook.wave (empty $inWaves) | quote }}
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
spec:
  {{- include "millrace.job" $hook | nindent 2 }}
{{- end }}
---
# Never runs by itself. It is the template for: kubectl create job --from=cronjob/{{ $name }}-restart
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-restart
  labels: {{ include "millrace.labels" . }}
  annotations: {{ include "millrace.afterChecks" . }}
spec:
  suspend: true
  schedule: "@yearly"
  jobTemplate:
    metadata:
      labels: {{ include "millrace.labels" . }}
    spec:
      {{- include "millrace.job" $steps.roll | nindent 6 }}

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
    helm.sh/hook-weight: "-2"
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
