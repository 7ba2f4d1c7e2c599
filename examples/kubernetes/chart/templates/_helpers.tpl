{{/* With --reuse-values, Helm omits the defaults of values that an earlier chart lacked, so the
     templates must accept that those values are absent. */}}

{{/* The metadata of a pod. Takes the root, the label `app` and default annotations. */}}
{{- define "tidelock.podMetadata" -}}
{{- $values := (index . 0).Values -}}
{{- $labels := dict "app" (index . 1) -}}
{{- if $values.shareNodes }}{{ $_ := set $labels "tidelock/shares-node" "true" }}{{ end -}}
labels: {{ merge $labels ($values.podLabels | default dict) | toJson }}
{{- with merge (dict) ($values.podAnnotations | default dict) (index . 2) }}
annotations: {{ toJson . }}
{{- end }}
{{- end -}}

{{/* The fields that all pods share. */}}
{{- define "tidelock.pod" -}}
{{- $user := .Values.podSecurityContext | default (dict "runAsUser" 999 "runAsGroup" 999 "fsGroup" 999) -}}
{{- $defaults := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ mergeOverwrite $defaults $user | toJson }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" "serviceAccountName" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The user's affinity, and the rule that gives each server its own node. The rule of a running pod
     also keeps new pods away, so it exempts those that were created with shareNodes. */}}
{{- define "tidelock.serverAffinity" -}}
{{- $affinity := deepCopy (.Values.affinity | default dict) -}}
{{- if not .Values.shareNodes -}}
{{- $key := "requiredDuringSchedulingIgnoredDuringExecution" -}}
{{- $anti := $affinity.podAntiAffinity | default dict -}}
{{- $exempt := dict "key" "tidelock/shares-node" "operator" "DoesNotExist" -}}
{{- $selector := dict "matchLabels" (dict "app" .Release.Name) "matchExpressions" (list $exempt) -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector -}}
{{- $_ := set $affinity "podAntiAffinity" (set $anti $key (append (get $anti $key | default list) $term)) -}}
{{- end -}}
{{- toJson $affinity -}}
{{- end -}}

{{/* The start of a Job's pod template, up to its containers. Takes the root and the label `app`. */}}
{{- define "tidelock.jobPod" -}}
{{- $root := index . 0 -}}
metadata:
  {{- include "tidelock.podMetadata" (append . dict) | nindent 2 }}
spec:
  {{- include "tidelock.pod" $root | nindent 2 }}
  {{- with ($root.Values.affinity).nodeAffinity }}
  affinity: { nodeAffinity: {{ toJson . }} }
  {{- end }}
  restartPolicy: Never
{{- end -}}

{{/* The fields that all containers share. */}}
{{- define "tidelock.container" -}}
{{- $defaults := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
image: {{ required "set `image` to the release's image in your registry" .Values.image }}
{{- with .Values.imagePullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
resources: {{ toJson .Values.resources }}
securityContext: {{ mergeOverwrite $defaults (.Values.securityContext | default dict) | toJson }}
{{- end -}}

{{- define "tidelock.serverMounts" -}}
- { name: data, mountPath: /var/lib/tidelock }
- { name: configuration, mountPath: /etc/tidelock/tidelockd.conf, subPath: tidelockd.conf }
- { name: tls, mountPath: /etc/tidelock/tls, readOnly: true }
{{- range .Values.extraVolumeMounts }}
- {{ toJson . }}
{{- end }}
{{- end -}}

{{- define "tidelock.serverVolumes" -}}
- name: configuration
  configMap: { name: {{ .Release.Name }} }
{{ include "tidelock.tlsVolume" . }}
{{- range .Values.extraVolumes }}
- {{ toJson . }}
{{- end }}
{{- end -}}

{{- define "tidelock.tlsVolume" -}}
- name: tls
  secret: { secretName: {{ .Values.tlsSecret | default (print .Release.Name "-server") }}, defaultMode: 0440 }
{{- end -}}

{{- define "tidelock.backupVolume" -}}
- name: backup
  persistentVolumeClaim: { claimName: {{ .Values.backup.existingClaim | default (print .Release.Name "-backup") }} }
{{- end -}}

{{/* The container, mounts and volumes of a command that may use the other site. */}}
{{- define "tidelock.backupContainer" -}}
{{- $image := (.Values.backup.offsite).image | default .Values.image -}}
{{ include "tidelock.container" (dict "Values" (set (deepCopy .Values) "image" $image)) }}
{{- end -}}

{{- define "tidelock.backupMounts" -}}
- { name: backup, mountPath: /var/lib/tidelock-backup }
{{- if (.Values.backup.offsite).upload }}
- { name: offsite, mountPath: /etc/tidelock/backup.conf, subPath: backup.conf }
- { name: spool, mountPath: /var/tmp } # for the rehearsal
{{- if .Values.backup.offsite.secret }}
- { name: files, mountPath: /etc/tidelock/files, readOnly: true }
{{- end }}
{{- end }}
{{- end -}}

{{- define "tidelock.backupVolumes" -}}
{{ include "tidelock.backupVolume" . }}
{{- if (.Values.backup.offsite).upload }}
- { name: offsite, configMap: { name: {{ .Release.Name }}-offsite } }
- { name: spool, emptyDir: {} }
{{- with .Values.backup.offsite.secret }}
- { name: files, secret: { secretName: {{ . | quote }}, defaultMode: 0440 } }
{{- end }}
{{- end }}
{{- end -}}

{{- define "tidelock.servers" -}}
{{- $name := .Release.Name -}}
{{- $servers := list -}}
{{- range until (int .Values.replicas) -}}
{{- $servers = append $servers (printf "%s-%d.%s-peers:7400" $name . $name) -}}
{{- end -}}
{{ join "," $servers }}
{{- end -}}

{{/* The pod template that saves a backup. */}}
{{- define "tidelock.backupPod" -}}
{{ include "tidelock.jobPod" (list . (print .Release.Name "-backup")) }}
  initContainers:
    - name: save
      {{- include "tidelock.backupContainer" . | nindent 6 }}
      command: [tidelock, backup, save]
      args:
        - --dir=/var/lib/tidelock-backup
        - --keep={{ .Values.backup.keep }}
        - --every={{ .Values.backup.every }}
        {{- if .Values.backup.archive }}
        - --archive=/var/lib/tidelock-backup/archive
        {{- end }}
        {{- with (.Values.backup.offsite).upload }}
        - {{ print "--upload=" . | toJson }}
        {{- end }}
      env:
        - { name: TIDELOCK_SERVERS, value: {{ include "tidelock.servers" . | quote }} }
        {{- if .Values.backup.accessSecret }}
        - { name: TIDELOCK_ACCESS, value: /etc/tidelock/tls/backup.access }
        {{- else }}
        # With the servers' certificate, backups work before any user exists.
        - { name: TIDELOCK_TLS, value: /etc/tidelock/tls/server.pem }
        {{- end }}
      volumeMounts:
        {{- include "tidelock.backupMounts" . | nindent 8 }}
        - { name: tls, mountPath: /etc/tidelock/tls, readOnly: true }
  # The image has no shell, so this log is where you look up the files.
  containers:
    - name: list
      {{- include "tidelock.backupContainer" . | nindent 6 }}
      command: [tidelock, backup, list, /var/lib/tidelock-backup]
      volumeMounts:
        {{- include "tidelock.backupMounts" . | nindent 8 }}
  volumes:
    {{- include "tidelock.backupVolumes" . | nindent 4 }}
    {{- with .Values.backup.accessSecret }}
    - { name: tls, secret: { secretName: {{ . | quote }}, defaultMode: 0440 } }
    {{- else }}
    {{- include "tidelock.tlsVolume" . | nindent 4 }}
    {{- end }}
{{- end -}}
