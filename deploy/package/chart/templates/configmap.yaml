apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "dms.labels" . | nindent 4 }}
data:
  dms.yaml: |
    {{- include "dms.config" . | nindent 4 }}
