{{- /* `helm rollback` renders nothing, so checks.yaml cannot stop it from dropping servers. Instead,
       a revision with N servers owns an immutable ConfigMap for each size below N. A rollback to
       one of those sizes must first create a different ConfigMap of that name, which fails. */ -}}
{{- $name := .Release.Name -}}
{{- range untilStep 1 (int .Values.replicas) 1 }}
---
# Stops `helm rollback` to a revision with fewer servers.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-has-more-servers-than-{{ . }}
  labels: { app: {{ $name }} }
immutable: true
data: { rollback: refused }
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-has-more-servers-than-{{ .Values.replicas }}
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-delete-policy: hook-succeeded
data: { rollback: allowed }
