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
      template:
        metadata:
          # Not the labels of the nodes, or the Service would send requests to this pod.
          labels:
            app.kubernetes.io/name: dms-backup
            app.kubernetes.io/instance: {{ .Release.Name }}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          {{- with $backup.serviceAccountName }}
          serviceAccountName: {{ . }}
          {{- end }}
          {{- include "dms.pod" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "dms.container" . | nindent 14 }}
              args:
                - backup
                - --url={{ $backup.url | default (include "dms.url" .) }}
                - --keys=/keys
                # A retry has the same job name, so it resumes the backup.
                - {{ printf "--to=%s/$(JOB_NAME)" (trimSuffix "/" $backup.to) | quote }}
                {{- if .Values.tlsSecret }}
                - --ca=/tls/tls.crt
                {{- else if not $backup.url }}
                - --insecure-plaintext
                {{- end }}
              env:
                - name: JOB_NAME
                  valueFrom: {fieldRef: {fieldPath: "metadata.labels['job-name']"}}
                {{- with $backup.env }}
                {{- toYaml . | nindent 16 }}
                {{- end }}
              {{- toYaml (pick $backup "resources" "envFrom") | nindent 14 }}
              volumeMounts:
                - {name: keys, mountPath: /keys, readOnly: true}
                {{- if .Values.tlsSecret }}
                - {name: tls, mountPath: /tls, readOnly: true}
                {{- end }}
                {{- with $backup.volumeMounts }}
                {{- toYaml . | nindent 16 }}
                {{- end }}
          volumes:
            - name: keys
              secret: {secretName: {{ .Values.keysSecret }}, defaultMode: 0440}
            {{- if .Values.tlsSecret }}
            - name: tls
              secret: {secretName: {{ .Values.tlsSecret }}, items: [{key: tls.crt, path: tls.crt}]}
            {{- end }}
            {{- with $backup.volumes }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
{{- end }}
