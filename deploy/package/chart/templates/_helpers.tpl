{{- define "dms.labels" -}}
app.kubernetes.io/name: dms
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- /* The configuration of all nodes: each is called as its pod. */ -}}
{{- define "dms.config" -}}
{{- $peers := list -}}
{{- $domain := printf "%s-nodes.%s.svc" .Release.Name .Release.Namespace -}}
{{- range $i := until (int .Values.replicas) -}}
{{- $pod := printf "%s-%d" $.Release.Name $i -}}
{{- $peers = append $peers (dict "name" $pod "address" (printf "%s.%s:6222" $pod $domain)) -}}
{{- end -}}
{{- $api := dict "listen" "0.0.0.0:8080" -}}
{{- if .Values.tlsSecret -}}
{{- $_ := set $api "tls_cert_file" "/tls/tls.crt" -}}
{{- $_ := set $api "tls_key_file" "/tls/tls.key" -}}
{{- else -}}
{{- $_ := set $api "insecure_plaintext" true -}}
{{- end -}}
{{- $own := dict "data_folder" "/var/lib/dms/data" "keys_folder" "/keys" "api" $api
      "admin" (dict "listen" "0.0.0.0:9090") "cluster" (dict "listen" "0.0.0.0:6222" "peers" $peers) -}}
{{- toYaml (mustMergeOverwrite $own (deepCopy .Values.config)) -}}
{{- end }}
