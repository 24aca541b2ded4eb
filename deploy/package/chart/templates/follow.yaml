{{- if ((.Values.backup).follow).to }}
{{- $follow := .Values.backup.follow }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "dms.workloadName" (printf "%s-follow" .Release.Name) }}
  labels: {{- include "dms.labels" . | nindent 4 }}
spec:
  # A location has one writer.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      app.kubernetes.io/name: dms-follow
      app.kubernetes.io/instance: {{ .Release.Name }}
  template:
    {{- $args := list (printf "--to=%s" $follow.to) (printf "--follow=%v" ($follow.every | default "5s")) }}
    {{- include "dms.backupPod" (dict "root" . "name" "dms-follow" "restartPolicy" "Always" "args" $args "env" list) | nindent 4 }}
{{- end }}
