{{- /*
Server-side apply cannot change a StatefulSet's strategy from RollingUpdate to OnDelete, so this hook does that first. It is rendered
only for a StatefulSet that needs it, or while the permissions of the 0.8.0 chart's jobs exist. It replaces those permissions and
then deletes them, because a late job of that chart would set RollingUpdate again.
*/ -}}
{{- $set := include "dms.workloadName" .Release.Name }}
{{- $name := include "dms.workloadName" (printf "%s-rollout" .Release.Name) }}
{{- $strategy := dig "spec" "updateStrategy" "type" "OnDelete" (lookup "apps/v1" "StatefulSet" .Release.Namespace $set) }}
{{- $formerRole := lookup "rbac.authorization.k8s.io/v1" "Role" .Release.Namespace $name }}
{{- define "dms.adoptHook" -}}
labels: {{- include "dms.labels" . | nindent 2 }}
annotations:
  helm.sh/hook: pre-upgrade
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- if or (ne $strategy "OnDelete") $formerRole }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  {{- include "dms.adoptHook" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  {{- include "dms.adoptHook" . | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $set | quote }}]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  {{- include "dms.adoptHook" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "dms.workloadName" (printf "%s-adopt" .Release.Name) }}
  {{- include "dms.adoptHook" . | nindent 2 }}
    helm.sh/hook-weight: "1"
spec:
  # A job that Helm has given up on must not take effect much later.
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 3600
  template:
    {{- include "dms.rolloutPod" (dict "root" . "name" "dms-rollout" "serviceAccount" $name "restartPolicy" "Never" "flags" (list "--adopt")) | nindent 4 }}
{{- end }}
