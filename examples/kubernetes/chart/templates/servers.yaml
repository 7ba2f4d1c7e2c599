{{- $name := .Release.Name -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
data:
  tidelockd.conf: |
    {{- include "tidelock.config" . | nindent 4 }}
---
# Drains and `operate restart` stop a server only while all others are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app: {{ $name }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }} # must match `members`
  podManagementPolicy: Parallel # the first start needs all pods
  # A rolling update ignores the PodDisruptionBudget, and stops a pod even while another is down.
  # `operate restart` evicts the pods instead.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  minReadySeconds: 10
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      {{- $checksum := include "tidelock.config" . | sha256sum | trunc 16 }}
      {{- $annotations := dict "prometheus.io/scrape" "true" "prometheus.io/port" "7402" "checksum/config" $checksum }}
      {{- include "tidelock.podMetadata" (list . $name $annotations) | nindent 6 }}
    spec:
      {{- include "tidelock.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 30 # to transfer leadership and finish requests
      affinity: {{ include "tidelock.serverAffinity" . }}
      topologySpreadConstraints:
        {{- range .Values.topologySpreadConstraints }}
        - {{ merge (deepCopy .) (dict "labelSelector" (dict "matchLabels" (dict "app" $name))) | toJson }}
        {{- else }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: {{ $name }} } }
        {{- end }}
      containers:
        - name: tidelockd
          {{- include "tidelock.container" . | nindent 10 }}
          args:
            - --config=/etc/tidelock/tidelockd.conf
            - --advertise=$(POD_NAME).{{ $name }}-peers.$(POD_NAMESPACE).svc:7400
            - --advertise-peer=$(POD_NAME).{{ $name }}-peers:7401
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # For `kubectl exec POD -- tidelock ...`, which then acts as an administrator.
            - { name: TIDELOCK_SERVERS, value: "unix:/var/lib/tidelock/admin.sock" }
            - { name: TIDELOCK_TLS, value: /etc/tidelock/tls/server.pem }
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - { name: client, containerPort: 7400 }
            - { name: peer, containerPort: 7401 }
            - { name: admin, containerPort: 7402 }
            {{- with include "tidelock.zookeeperPort" . }}
            - { name: zookeeper, containerPort: {{ . }} }
            {{- end }}
          # A restart helps if /livez fails, but not if /readyz fails.
          startupProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 10
            failureThreshold: 30
          livenessProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          volumeMounts:
            {{- include "tidelock.serverMounts" . | nindent 12 }}
            - { name: spool, mountPath: /var/tmp } # for imports and restores of subtrees
            {{- if .Values.backup.archive }}
            - { name: backup, mountPath: /var/lib/tidelock-backup/archive, subPath: archive }
            {{- end }}
      volumes:
        {{- include "tidelock.serverVolumes" . | nindent 8 }}
        - { name: spool, emptyDir: {} }
        {{- if .Values.backup.archive }}
        {{- include "tidelock.backupVolume" . | nindent 8 }}
        {{- end }}
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.storage.size }} } }
