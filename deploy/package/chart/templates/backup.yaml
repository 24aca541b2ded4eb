{{- if (.Values.backup).to }}
{{- $backup := .Values.backup }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "dms.workloadName" (printf "%s-backup" .Release.Name) }}
  labels: {{- include "dms.labels" . | nindent 4 }}
spec:
  schedule: {{ $backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: {{ $backup.deadlineSeconds | default 43200 | int64 }}
      template:
        {{- /* A retry has the same job name, so it resumes the backup. */}}
        {{- $args := list (printf "--to=%s/$(JOB_NAME)" (trimSuffix "/" $backup.to)) }}
        {{- $job := dict "name" "JOB_NAME" "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.labels['job-name']")) }}
        {{- include "dms.backupPod" (dict "root" . "name" "dms-backup" "restartPolicy" "Never" "args" $args "env" (list $job)) | nindent 8 }}
{{- end }}
