{{- $backup := .Values.backup -}}
{{- if and (or $backup.enabled $backup.archive) (not $backup.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .Release.Name }}-backup
  labels: { app: {{ .Release.Name }}-backup }
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [{{ $backup.accessMode }}]
  {{- with $backup.className }}
  storageClassName: {{ . | quote }}
  {{- end }}
  resources: { requests: { storage: {{ $backup.size }} } }
{{- end }}
