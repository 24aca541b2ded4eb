apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "dms.labels" . | nindent 4 }}
spec:
  selector: {{- include "dms.labels" . | nindent 4 }}
  ports:
    - {name: api, port: {{ if .Values.tlsSecret }}443{{ else }}80{{ end }}, targetPort: api}
---
# Peer DNS names, which must resolve before the pods are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{- include "dms.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "dms.labels" . | nindent 4 }}
  ports:
    - {name: cluster, port: 6222, targetPort: cluster}
    - {name: admin, port: 9090, targetPort: admin}
