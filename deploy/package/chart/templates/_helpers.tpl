{{- define "dms.labels" -}}
app.kubernetes.io/name: dms
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- /* Shortens a name to 52 characters, the limit of StatefulSets and CronJobs. A hash keeps shortened names distinct. */ -}}
{{- define "dms.workloadName" -}}
{{- if le (len .) 52 -}}
{{ . }}
{{- else -}}
{{ trunc 43 . }}-{{ sha256sum . | trunc 8 }}
{{- end -}}
{{- end }}

{{- /* The configuration of all nodes: each finds its own entry in the peers by its host name. */ -}}
{{- define "dms.config" -}}
{{- $peers := list -}}
{{- $domain := printf "%s-nodes.%s.svc" .Release.Name .Release.Namespace -}}
{{- range $i := until (int .Values.replicas) -}}
{{- $pod := printf "%s-%d" (include "dms.workloadName" $.Release.Name) $i -}}
{{- /* A node's name has at most 32 characters. A node whose name differs from its pod's is found by its address. */ -}}
{{- $name := ternary $pod (printf "%s-%d" (trunc 28 $.Release.Name | trimSuffix "-") $i) (le (len $pod) 32) -}}
{{- $peer := dict "name" $name "address" (printf "%s.%s:6222" $pod $domain) -}}
{{- $custom := get ($.Values.nodes | default dict) (toString $i) | default dict -}}
{{- $peers = append $peers (mustMergeOverwrite $peer $custom) -}}
{{- end -}}
{{- $api := dict "listen" "0.0.0.0:8080" -}}
{{- if .Values.tlsSecret -}}
{{- $_ := set $api "tls_cert_file" "/tls/tls.crt" -}}
{{- $_ := set $api "tls_key_file" "/tls/tls.key" -}}
{{- else -}}
{{- $_ := set $api "insecure_plaintext" true -}}
{{- end -}}
{{- $own := dict "data_folder" "/var/lib/dms/data" "keys_folder" "/keys" "api" $api "stop" (dict "drain" "10s")
      "admin" (dict "listen" "0.0.0.0:9090") "cluster" (dict "listen" "0.0.0.0:6222" "peers" $peers) -}}
{{- toYaml (mustMergeOverwrite $own (deepCopy .Values.config)) -}}
{{- end }}

{{- define "dms.url" -}}
{{ if .Values.tlsSecret }}https{{ else }}http{{ end }}://{{ .Release.Name }}.{{ .Release.Namespace }}.svc
{{- end }}

{{- /* Settings shared by all pods. */ -}}
{{- define "dms.pod" -}}
enableServiceLinks: false
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "dms.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
