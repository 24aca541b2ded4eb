{{- /* The pod of the backup job or the follower. It takes the root context, the pod's name label, restartPolicy, args and env. */ -}}
{{- define "dms.backupPod" -}}
{{- $root := .root -}}
{{- $values := $root.Values -}}
{{- $backup := $values.backup -}}
metadata:
  # Not the labels of the nodes, or the Service would send requests to this pod.
  labels:
    app.kubernetes.io/name: {{ .name }}
    app.kubernetes.io/instance: {{ $root.Release.Name }}
  {{- with $backup.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  restartPolicy: {{ .restartPolicy }}
  automountServiceAccountToken: false
  {{- with $backup.serviceAccountName }}
  serviceAccountName: {{ . }}
  {{- end }}
  {{- include "dms.pod" $root | nindent 2 }}
  containers:
    - name: backup
      {{- include "dms.container" $root | nindent 6 }}
      args:
        - backup
        - --url={{ $backup.url | default (include "dms.url" $root) }}
        - --keys=/keys
        {{- toYaml .args | nindent 8 }}
        {{- if $values.tlsSecret }}
        - --ca=/tls/tls.crt
        {{- else if not $backup.url }}
        - --insecure-plaintext
        {{- end }}
      {{- with concat .env ($backup.env | default list) }}
      env: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- toYaml (pick $backup "resources" "envFrom") | nindent 6 }}
      volumeMounts:
        - {name: keys, mountPath: /keys, readOnly: true}
        {{- if $values.tlsSecret }}
        - {name: tls, mountPath: /tls, readOnly: true}
        {{- end }}
        {{- with $backup.volumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - name: keys
      secret: {secretName: {{ $values.keysSecret }}, defaultMode: 0440}
    {{- if $values.tlsSecret }}
    - name: tls
      secret: {secretName: {{ $values.tlsSecret }}, items: [{key: tls.crt, path: tls.crt}]}
    {{- end }}
    {{- with $backup.volumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
