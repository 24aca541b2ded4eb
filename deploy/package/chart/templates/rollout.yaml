{{- /*
The StatefulSet controller would replace a healthy pod while another is down, which takes the quorum. So one job pauses it before an
upgrade or rollback, and another replaces the pods afterwards. See the package deploy/rollout.

The permissions are hooks too, because the first job needs them before Helm applies anything. They outlive the hooks, so that the
second job can finish after Helm's timeout.
*/ -}}
{{- $set := include "dms.workloadName" .Release.Name }}
{{- $name := include "dms.workloadName" (printf "%s-rollout" .Release.Name) }}
{{- define "dms.rolloutAccess" -}}
name: {{ include "dms.workloadName" (printf "%s-rollout" .Release.Name) }}
labels: {{- include "dms.labels" . | nindent 2 }}
annotations:
  helm.sh/hook: pre-upgrade,pre-rollback
  helm.sh/hook-weight: "-1"
  helm.sh/hook-delete-policy: before-hook-creation
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "dms.rolloutAccess" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "dms.rolloutAccess" . | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $set | quote }}]
    verbs: [get, patch]
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range until (int .Values.replicas) }}
      - {{ $set }}-{{ . }}
      {{- end }}
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "dms.rolloutAccess" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
{{- range $job, $phase := dict "pause" "pre" "rollout" "post" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "dms.workloadName" (printf "%s-%s" $.Release.Name $job) }}
  labels: {{- include "dms.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $phase }}-upgrade,{{ $phase }}-rollback
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  ttlSecondsAfterFinished: 3600
  {{- if eq $job "pause" }}
  # A pause that Helm has given up on must not take effect much later.
  activeDeadlineSeconds: 600
  {{- end }}
  template:
    metadata:
      # Not the labels of the nodes, or the Service would send requests to this pod.
      labels:
        app.kubernetes.io/name: dms-rollout
        app.kubernetes.io/instance: {{ $.Release.Name }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}
      {{- include "dms.pod" $ | nindent 6 }}
      containers:
        - name: rollout
          {{- include "dms.container" $ | nindent 10 }}
          args: [rollout, {{ $set | quote }}{{ if eq $job "pause" }}, --pause{{ end }}]
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 256Mi}
{{- end }}
