{{- /* The updater replaces the StatefulSet's outdated pods while that keeps the quorum. See the package deploy/rollout. */ -}}
{{- $set := include "dms.workloadName" .Release.Name }}
{{- $name := include "dms.updaterName" . }}
{{- $pods := list }}
{{- range until (int .Values.replicas) }}
{{- $pods = append $pods (printf "%s-%d" $set .) }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "dms.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- include "dms.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $set | quote }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: {{ toJson $pods }}
    verbs: [get, delete]
  - apiGroups: [""]
    resources: [pods/eviction]
    resourceNames: {{ toJson $pods }}
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "dms.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "dms.labels" . | nindent 4 }}
spec:
  replicas: 1
  # The old updater stops first, so no node is replaced with an image that cannot run. Recreate would wait for a failed host.
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector:
    matchLabels:
      app.kubernetes.io/name: dms-updater
      app.kubernetes.io/instance: {{ .Release.Name }}
  template:
    {{- include "dms.rolloutPod" (dict "root" . "name" "dms-updater" "serviceAccount" $name "restartPolicy" "Always" "flags" list) | nindent 4 }}
---
# Helm does not wait for a StatefulSet with the strategy OnDelete, so this hook does. It changes nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "dms.workloadName" (printf "%s-rollout" .Release.Name) }}
  labels: {{- include "dms.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  # Helm leaves hooks behind, also at an uninstallation.
  activeDeadlineSeconds: 86400
  ttlSecondsAfterFinished: 3600
  template:
    {{- include "dms.rolloutPod" (dict "root" . "name" "dms-rollout" "serviceAccount" $name "restartPolicy" "Never" "flags" (list "--wait")) | nindent 4 }}
