{{- $name := .Release.Name -}}
{{- $backup := .Values.backup -}}
{{- if and (or $backup.enabled $backup.archive) (not $backup.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backup
  labels: { app: {{ $name }}-backup }
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: [{{ $backup.accessMode }}]
  {{- with $backup.className }}
  storageClassName: {{ . | quote }}
  {{- end }}
  resources: { requests: { storage: {{ $backup.size }} } }
{{- end }}
{{- if $backup.enabled }}
{{- $servers := list }}
{{- range until (int .Values.replicas) }}
{{- $servers = append $servers (printf "%s-%d.%s-peers:7400" $name . $name) }}
{{- end }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: { app: {{ $name }}-backup }
spec:
  schedule: {{ $backup.schedule | quote }}
  suspend: {{ not (empty (include "tidelock.procedure" .)) }}
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3000 # a pod that hangs must not block later backups
      template:
        metadata:
          labels: { app: {{ $name }}-backup }
        spec:
          {{- include "tidelock.pod" . | nindent 10 }}
          restartPolicy: Never
          initContainers:
            - name: save
              {{- include "tidelock.container" . | nindent 14 }}
              command: [tidelock, backup, save]
              args:
                - --dir=/var/lib/tidelock-backup
                - --keep={{ $backup.keep }}
                - --every={{ $backup.every }}
                {{- if $backup.archive }}
                - --archive=/var/lib/tidelock-backup/archive
                {{- end }}
              env:
                - { name: TIDELOCK_SERVERS, value: {{ join "," $servers | quote }} }
                # With the servers' certificate, backups work before any user exists.
                - { name: TIDELOCK_TLS, value: /etc/tidelock/tls/server.pem }
              volumeMounts:
                - { name: backup, mountPath: /var/lib/tidelock-backup }
                - { name: tls, mountPath: /etc/tidelock/tls, readOnly: true }
          # The image has no shell, so this log is where you look up the files.
          containers:
            - name: list
              {{- include "tidelock.container" . | nindent 14 }}
              command: [tidelock, backup, list, /var/lib/tidelock-backup]
              volumeMounts:
                - { name: backup, mountPath: /var/lib/tidelock-backup }
          volumes:
            {{- include "tidelock.backupVolume" . | nindent 12 }}
            {{- include "tidelock.tlsVolume" . | nindent 12 }}
{{- end }}
