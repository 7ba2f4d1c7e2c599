{{- if and .Release.IsInstall .Values.init -}}
# Empty servers wait for this Job, so pods that have all lost their volumes create no new cluster.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-init
  labels: { app: {{ .Release.Name }}-init }
spec:
  backoffLimit: 8
  template:
    {{- include "tidelock.jobPod" (list . (print .Release.Name "-init")) | nindent 4 }}
      containers:
        - name: init
          {{- include "tidelock.container" . | nindent 10 }}
          command: [tidelock, init, --timeout=10m]
          env:
            - { name: TIDELOCK_SERVERS, value: {{ include "tidelock.servers" . | quote }} }
            - { name: TIDELOCK_TLS, value: /etc/tidelock/tls/server.pem }
          volumeMounts:
            - { name: tls, mountPath: /etc/tidelock/tls, readOnly: true }
      volumes:
        {{- include "tidelock.tlsVolume" . | nindent 8 }}
{{- end }}
