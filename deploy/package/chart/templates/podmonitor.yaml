{{- if (.Values.podMonitor).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "dms.labels" . | nindent 4 }}
    {{- with .Values.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "dms.labels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: admin
      {{- with .Values.podMonitor.cluster }}
      relabelings:
        - {targetLabel: cluster, replacement: {{ quote . }}}
      {{- end }}
{{- end }}
