{{- $name := .Release.Name -}}
# The Jobs of the script `operate`, which fills in the words between @ signs. They are only text
# here, so that no upgrade or rollback can start them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-recovery
  labels: { app: {{ $name }}-recovery }
data:
  verify: |
    {{- include "tidelock.recoveryJob" . | nindent 4 }}
          containers:
            - name: verify
              {{- include "tidelock.backupContainer" . | nindent 14 }}
              command: [tidelock, backup, verify, @LOSS@ "/var/lib/tidelock-backup/@FILE@"]
              volumeMounts:
                {{- include "tidelock.backupMounts" . | nindent 16 }}
          volumes:
            {{- include "tidelock.backupVolumes" . | nindent 12 }}
  restore: |
    {{- include "tidelock.recoveryJob" . | nindent 4 }}
          initContainers:
            - name: set-aside
              {{- include "tidelock.container" . | nindent 14 }}
              args: [set-aside, --data, /var/lib/tidelock]
              volumeMounts:
                - { name: data, mountPath: /var/lib/tidelock }
          containers:
            - name: restore
              {{- include "tidelock.container" . | nindent 14 }}
              args: [restore, "--from=/var/lib/tidelock-backup/@FILE@", @FLAGS@
                "--config=/etc/tidelock/tidelockd.conf", "--id=@ID@",
                "--advertise={{ $name }}-@POD@.{{ $name }}-peers.$(POD_NAMESPACE).svc:7400",
                "--advertise-peer={{ $name }}-@POD@.{{ $name }}-peers:7401"]
              env:
                - name: POD_NAMESPACE
                  valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
              volumeMounts:
                {{- include "tidelock.serverMounts" . | nindent 16 }}
                - { name: backup, mountPath: /var/lib/tidelock-backup }
          volumes:
            - name: data
              persistentVolumeClaim: { claimName: data-{{ $name }}-@POD@ }
            {{- include "tidelock.serverVolumes" . | nindent 12 }}
            {{- include "tidelock.backupVolume" . | nindent 12 }}
  recover: |
    {{- include "tidelock.recoveryJob" . | nindent 4 }}
          containers:
            - name: recover
              {{- include "tidelock.container" . | nindent 14 }}
              args: [recover, @FLAGS@ --data, /var/lib/tidelock, --i-lost-the-majority]
              volumeMounts:
                - { name: data, mountPath: /var/lib/tidelock }
          volumes:
            - name: data
              persistentVolumeClaim: { claimName: data-{{ $name }}-@POD@ }

{{- define "tidelock.recoveryJob" -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-recovery
spec:
  backoffLimit: 0
  template:
    {{- include "tidelock.jobPod" (list . (print .Release.Name "-recovery")) | nindent 4 }}
{{- end -}}
