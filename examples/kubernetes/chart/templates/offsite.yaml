{{- $name := .Release.Name -}}
{{- $backup := .Values.backup -}}
{{- if ($backup.offsite).upload -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-offsite
  labels: { app: {{ $name }}-backup }
data:
  backup.conf: |
    cluster = {{ .Values.cluster }}
    backups = /var/lib/tidelock-backup
    {{- if $backup.archive }}
    archive = /var/lib/tidelock-backup/archive
    {{- end }}
    {{- range $key := list "upload" "download" "list" }}
    {{ $key }} = {{ get $backup.offsite $key | required (printf "backup.offsite.upload also needs backup.offsite.%s" $key) }}
    {{- end }}
{{- if and $backup.archive $backup.enabled }}
---
# Uploads each archive file as soon as a server has written it.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-upload
  labels: { app: {{ $name }}-upload }
spec:
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: {{ $name }}-upload }
  template:
    metadata:
      {{- $checksum := dict "checksum/config" (toJson $backup.offsite | sha256sum | trunc 16) }}
      {{- include "tidelock.podMetadata" (list . (print $name "-upload") $checksum) | nindent 6 }}
    spec:
      {{- include "tidelock.pod" . | nindent 6 }}
      containers:
        - name: upload
          {{- include "tidelock.backupContainer" . | nindent 10 }}
          command: [tidelock, backup, upload]
          volumeMounts:
            {{- include "tidelock.backupMounts" . | nindent 12 }}
      volumes:
        {{- include "tidelock.backupVolumes" . | nindent 8 }}
{{- end }}
{{- end }}
