{{/* "restore" or "recover" while that procedure keeps the servers stopped; otherwise empty. */}}
{{- define "tidelock.procedure" -}}
{{- $recovers := ne (toString .Values.recover.pod) "" -}}
{{- if and .Values.restore.backup $recovers -}}
{{- fail "set either restore.backup or recover.pod, not both" -}}
{{- else if .Values.restore.backup -}}
restore
{{- else if .Values.restore.toTime -}}
{{- fail "restore.toTime also needs restore.backup: a backup from before that time" -}}
{{- else if $recovers -}}
recover
{{- end -}}
{{- end -}}

{{- define "tidelock.config" -}}
{{- $name := .Release.Name -}}
{{- $members := list -}}
{{- range until (int .Values.replicas) -}}
{{- $members = append $members (printf "%d=%s-%d.%s-peers:7401" (add1 .) $name . $name) -}}
{{- end -}}
cluster = {{ .Values.cluster }}
data    = /var/lib/tidelock
client  = 0.0.0.0:7400
peer    = 0.0.0.0:7401
admin   = 0.0.0.0:7402
tls     = /etc/tidelock/tls/server.pem
access  = closed

# The pod {{ $name }}-0 is server 1. A pod with an empty volume joins the cluster if it exists.
members = {{ join ", " $members }}
bootstrap = auto
{{- if .Values.backup.archive }}
{{- if ne .Values.backup.accessMode "ReadWriteMany" }}
{{- fail "backup.archive needs backup.accessMode: ReadWriteMany, because all servers mount the volume" }}
{{- end }}
archive = /var/lib/tidelock-backup/archive
{{- end }}
{{- range $key, $value := .Values.settings }}
{{- if has (lower $key) (list "cluster" "data" "client" "peer" "admin" "tls" "access" "members" "bootstrap" "id" "join" "archive") }}
{{- fail (printf "settings.%s is managed by the chart: remove it" $key) }}
{{- end }}
{{ $key }} = {{ if kindIs "float64" $value }}{{ int64 $value }}{{ else }}{{ $value }}{{ end }}
{{- end }}
{{- end -}}

{{/* The fields that all pods share. */}}
{{- define "tidelock.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The fields that all containers share. */}}
{{- define "tidelock.container" -}}
image: {{ required "set `image` to the release's image in your registry" .Values.image }}
resources: {{ toJson .Values.resources }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{- define "tidelock.serverMounts" -}}
- { name: data, mountPath: /var/lib/tidelock }
- { name: configuration, mountPath: /etc/tidelock/tidelockd.conf, subPath: tidelockd.conf }
- { name: tls, mountPath: /etc/tidelock/tls, readOnly: true }
{{- end -}}

{{- define "tidelock.configVolume" -}}
- name: configuration
  configMap: { name: {{ .Release.Name }} }
{{- end -}}

{{- define "tidelock.tlsVolume" -}}
- name: tls
  secret: { secretName: {{ .Values.tlsSecret | default (print .Release.Name "-server") }}, defaultMode: 0440 }
{{- end -}}

{{- define "tidelock.backupVolume" -}}
- name: backup
  persistentVolumeClaim: { claimName: {{ .Values.backup.existingClaim | default (print .Release.Name "-backup") }} }
{{- end -}}
