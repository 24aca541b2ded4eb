apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "dms.workloadName" .Release.Name }}
  labels: {{- include "dms.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-nodes
  # Pods need a quorum to become ready, so they start together.
  podManagementPolicy: Parallel
  # Kubernetes would replace a healthy pod while another is down, so only the updater replaces pods.
  # The null removes the default from an existing StatefulSet in a client-side apply.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  # Time for replicas to catch up before the next pod restarts.
  minReadySeconds: 20
  selector:
    matchLabels: {{- include "dms.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "dms.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "dms.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      terminationGracePeriodSeconds: 90
      automountServiceAccountToken: {{ .Values.automountServiceAccountToken | default false }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ . }}
      {{- end }}
      {{- include "dms.pod" . | nindent 6 }}
      {{- with .Values.requiredTopologyKey }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ . }}
              labelSelector:
                matchLabels: {{- include "dms.labels" $ | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range .Values.topologyKeys }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "dms.labels" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: dms
          {{- include "dms.container" . | nindent 10 }}
          args: [serve, --config, /etc/dms/dms.yaml]
          ports:
            - {name: api, containerPort: 8080}
            - {name: admin, containerPort: 9090}
            - {name: cluster, containerPort: 6222}
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # /livez responds before storage recovers, which can take minutes after a crash.
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          {{- toYaml (pick .Values "resources" "env" "envFrom") | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/dms}
            - {name: config, mountPath: /etc/dms}
            - {name: keys, mountPath: /keys, readOnly: true}
            {{- if .Values.tlsSecret }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ .Release.Name }}}
        - name: keys
          secret: {secretName: {{ .Values.keysSecret }}, defaultMode: 0440}
        {{- if .Values.tlsSecret }}
        - name: tls
          secret: {secretName: {{ .Values.tlsSecret }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
