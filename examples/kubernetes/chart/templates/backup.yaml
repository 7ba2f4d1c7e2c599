{{- $name := .Release.Name -}}
{{- $backup := .Values.backup -}}
{{- if $backup.enabled }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: { app: {{ $name }}-backup }
spec:
  schedule: {{ $backup.schedule | quote }}
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3000 # a pod that hangs must not block later backups
      template:
        {{- include "tidelock.backupPod" . | nindent 8 }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print $name "-backup") }}
{{- if and (not $backup.existingClaim) (ne (dig "status" "phase" "" $claim) "Bound") }}
---
# Many storage classes bind a claim only for a pod, and `helm install --wait` waits for the claim.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job's template cannot change, so another template needs another name.
  name: {{ $name }}-first-{{ include "tidelock.backupPod" . | sha256sum | trunc 6 }}
  labels: { app: {{ $name }}-backup }
spec:
  backoffLimit: 8 # attempts fail until the cluster has formed
  template:
    {{- include "tidelock.backupPod" . | nindent 4 }}
{{- end }}
{{- end }}
