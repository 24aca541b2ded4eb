{{- define "dms.updaterName" -}}
{{ include "dms.workloadName" (printf "%s-updater" .Release.Name) }}
{{- end }}

{{- /* The template of a pod that runs "dms rollout". Takes root, name, serviceAccount, restartPolicy and flags. */ -}}
{{- define "dms.rolloutPod" -}}
{{- $values := .root.Values.updater | default dict -}}
metadata:
  # Not the labels of the nodes, or the Service would send requests to this pod.
  labels:
    app.kubernetes.io/name: {{ .name }}
    app.kubernetes.io/instance: {{ .root.Release.Name }}
    {{- with $values.podLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with $values.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  restartPolicy: {{ .restartPolicy }}
  serviceAccountName: {{ .serviceAccount }}
  {{- include "dms.pod" .root | nindent 2 }}
  containers:
    - name: rollout
      {{- include "dms.container" .root | nindent 6 }}
      args: {{ concat (list "rollout" (include "dms.workloadName" .root.Release.Name)) .flags | toJson }}
      {{- with $values.resources }}
      resources: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
