# Generated from the Helm chart by tests/kubernetes/generate.py (daf9a6cf3525c312).
---
# Only servers may connect to the peer port. Clients authenticate, so their port is not restricted.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: tidelock
  labels: { app: tidelock }
spec:
  podSelector:
    matchLabels: { app: tidelock }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7400 }, { port: 7402 }]
    - ports: [{ port: 7401 }]
      from: [{ podSelector: { matchLabels: { app: tidelock } } }]
---
# Drains and `operate restart` stop a server only while all others are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tidelock
  labels: { app: tidelock }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app: tidelock }
---
# The Jobs of the script `operate`, which fills in the words between @ signs. They are only text
# here, so that no upgrade or rollback can start them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: tidelock-recovery
  labels: { app: tidelock-recovery }
data:
  verify: |
    apiVersion: batch/v1
    kind: Job
    metadata:
      name: tidelock-recovery
    spec:
      backoffLimit: 0
      template:
        metadata:
          labels: {"app":"tidelock-recovery"}
        spec:
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: {"fsGroup":999,"fsGroupChangePolicy":"OnRootMismatch","runAsGroup":999,"runAsNonRoot":true,"runAsUser":999,"seccompProfile":{"type":"RuntimeDefault"}}
          restartPolicy: Never
          containers:
            - name: verify
              image: registry.example/tidelock:0.6.0
              resources: {"limits":{"memory":"2Gi"},"requests":{"cpu":"250m","memory":"512Mi"}}
              securityContext: {"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]},"readOnlyRootFilesystem":true}
              command: [tidelock, backup, verify, @LOSS@ "/var/lib/tidelock-backup/@FILE@"]
              volumeMounts:
                - { name: backup, mountPath: /var/lib/tidelock-backup }
          volumes:
            - name: backup
              persistentVolumeClaim: { claimName: tidelock-backup }
  restore: |
    apiVersion: batch/v1
    kind: Job
    metadata:
      name: tidelock-recovery
    spec:
      backoffLimit: 0
      template:
        metadata:
          labels: {"app":"tidelock-recovery"}
        spec:
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: {"fsGroup":999,"fsGroupChangePolicy":"OnRootMismatch","runAsGroup":999,"runAsNonRoot":true,"runAsUser":999,"seccompProfile":{"type":"RuntimeDefault"}}
          restartPolicy: Never
          initContainers:
            - name: set-aside
              image: registry.example/tidelock:0.6.0
              resources: {"limits":{"memory":"2Gi"},"requests":{"cpu":"250m","memory":"512Mi"}}
              securityContext: {"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]},"readOnlyRootFilesystem":true}
              args: [set-aside, --data, /var/lib/tidelock]
              volumeMounts:
                - { name: data, mountPath: /var/lib/tidelock }
          containers:
            - name: restore
              image: registry.example/tidelock:0.6.0
              resources: {"limits":{"memory":"2Gi"},"requests":{"cpu":"250m","memory":"512Mi"}}
              securityContext: {"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]},"readOnlyRootFilesystem":true}
              args: [restore, "--from=/var/lib/tidelock-backup/@FILE@", @FLAGS@
                "--config=/etc/tidelock/tidelockd.conf", "--id=@ID@",
                "--advertise=tidelock-@POD@.tidelock-peers.$(POD_NAMESPACE).svc:7400",
                "--advertise-peer=tidelock-@POD@.tidelock-peers:7401"]
              env:
                - name: POD_NAMESPACE
                  valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
              volumeMounts:
                - { name: data, mountPath: /var/lib/tidelock }
                - { name: configuration, mountPath: /etc/tidelock/tidelockd.conf, subPath: tidelockd.conf }
                - { name: tls, mountPath: /etc/tidelock/tls, readOnly: true }
                - { name: backup, mountPath: /var/lib/tidelock-backup }
          volumes:
            - name: data
              persistentVolumeClaim: { claimName: data-tidelock-@POD@ }
            - name: configuration
              configMap: { name: tidelock }
            - name: tls
              secret: { secretName: tidelock-server, defaultMode: 0440 }
            - name: backup
              persistentVolumeClaim: { claimName: tidelock-backup }
  recover: |
    apiVersion: batch/v1
    kind: Job
    metadata:
      name: tidelock-recovery
    spec:
      backoffLimit: 0
      template:
        metadata:
          labels: {"app":"tidelock-recovery"}
        spec:
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: {"fsGroup":999,"fsGroupChangePolicy":"OnRootMismatch","runAsGroup":999,"runAsNonRoot":true,"runAsUser":999,"seccompProfile":{"type":"RuntimeDefault"}}
          restartPolicy: Never
          containers:
            - name: recover
              image: registry.example/tidelock:0.6.0
              resources: {"limits":{"memory":"2Gi"},"requests":{"cpu":"250m","memory":"512Mi"}}
              securityContext: {"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]},"readOnlyRootFilesystem":true}
              args: [recover, @FLAGS@ --data, /var/lib/tidelock, --i-lost-the-majority]
              volumeMounts:
                - { name: data, mountPath: /var/lib/tidelock }
          volumes:
            - name: data
              persistentVolumeClaim: { claimName: data-tidelock-@POD@ }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: tidelock
  labels: { app: tidelock }
data:
  tidelockd.conf: |
    cluster = tidelock
    data    = /var/lib/tidelock
    client  = [::]:7400
    peer    = [::]:7401
    admin   = [::]:7402
    tls     = /etc/tidelock/tls/server.pem
    access  = closed
    # The pod tidelock-0 is server 1. A pod with an empty volume joins the cluster if it exists.
    members = 1=tidelock-0.tidelock-peers:7401, 2=tidelock-1.tidelock-peers:7401, 3=tidelock-2.tidelock-peers:7401
    bootstrap = auto
    tree-bytes-max = 2147483648
---
# For applications: any server that is ready. It reports the addresses of the others.
apiVersion: v1
kind: Service
metadata:
  name: tidelock
  labels: { app: tidelock }
spec:
  type: ClusterIP
  ipFamilyPolicy: PreferDualStack
  selector: { app: tidelock }
  ports:
    - { name: client, port: 7400, targetPort: client }
---
# The servers' names. They must resolve before the pods are ready, because a new cluster starts
# only when all servers are connected.
apiVersion: v1
kind: Service
metadata:
  name: tidelock-peers
  labels: { app: tidelock }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: tidelock }
  ports:
    - { name: client, port: 7400, targetPort: client }
    - { name: peer, port: 7401, targetPort: peer }
    - { name: admin, port: 7402, targetPort: admin }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidelock
  labels: { app: tidelock }
spec:
  serviceName: tidelock-peers
  replicas: 3 # must match `members`
  podManagementPolicy: Parallel # the first start needs all pods
  # A rolling update ignores the PodDisruptionBudget, and stops a pod even while another is down.
  # `operate restart` evicts the pods instead.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  minReadySeconds: 10
  selector:
    matchLabels: { app: tidelock }
  template:
    metadata:
      labels: {"app":"tidelock"}
      annotations: {"checksum/config":"2c598f689637ba52","prometheus.io/port":"7402","prometheus.io/scrape":"true"}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {"fsGroup":999,"fsGroupChangePolicy":"OnRootMismatch","runAsGroup":999,"runAsNonRoot":true,"runAsUser":999,"seccompProfile":{"type":"RuntimeDefault"}}
      terminationGracePeriodSeconds: 30 # to transfer leadership and finish requests
      affinity: {"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[{"labelSelector":{"matchExpressions":[{"key":"tidelock/shares-node","operator":"DoesNotExist"}],"matchLabels":{"app":"tidelock"}},"topologyKey":"kubernetes.io/hostname"}]}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: tidelock } }
      containers:
        - name: tidelockd
          image: registry.example/tidelock:0.6.0
          resources: {"limits":{"memory":"2Gi"},"requests":{"cpu":"250m","memory":"512Mi"}}
          securityContext: {"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]},"readOnlyRootFilesystem":true}
          args:
            - --config=/etc/tidelock/tidelockd.conf
            - --advertise=$(POD_NAME).tidelock-peers.$(POD_NAMESPACE).svc:7400
            - --advertise-peer=$(POD_NAME).tidelock-peers:7401
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # For `kubectl exec POD -- tidelock ...`, which then acts as an administrator.
            - { name: TIDELOCK_SERVERS, value: "unix:/var/lib/tidelock/admin.sock" }
            - { name: TIDELOCK_TLS, value: /etc/tidelock/tls/server.pem }
          ports:
            - { name: client, containerPort: 7400 }
            - { name: peer, containerPort: 7401 }
            - { name: admin, containerPort: 7402 }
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
            - { name: data, mountPath: /var/lib/tidelock }
            - { name: configuration, mountPath: /etc/tidelock/tidelockd.conf, subPath: tidelockd.conf }
            - { name: tls, mountPath: /etc/tidelock/tls, readOnly: true }
            - { name: spool, mountPath: /var/tmp } # for imports and restores of subtrees
      volumes:
        - name: configuration
          configMap: { name: tidelock }
        - name: tls
          secret: { secretName: tidelock-server, defaultMode: 0440 }
        - { name: spool, emptyDir: {} }
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: tidelock-backup
  labels: { app: tidelock-backup }
spec:
  schedule: "0 * * * *"
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3000 # a pod that hangs must not block later backups
      template:
        metadata:
          labels: {"app":"tidelock-backup"}
        spec:
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: {"fsGroup":999,"fsGroupChangePolicy":"OnRootMismatch","runAsGroup":999,"runAsNonRoot":true,"runAsUser":999,"seccompProfile":{"type":"RuntimeDefault"}}
          restartPolicy: Never
          initContainers:
            - name: save
              image: registry.example/tidelock:0.6.0
              resources: {"limits":{"memory":"2Gi"},"requests":{"cpu":"250m","memory":"512Mi"}}
              securityContext: {"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]},"readOnlyRootFilesystem":true}
              command: [tidelock, backup, save]
              args:
                - --dir=/var/lib/tidelock-backup
                - --keep=24h,14d,8w
                - --every=1h
              env:
                - { name: TIDELOCK_SERVERS, value: "tidelock-0.tidelock-peers:7400,tidelock-1.tidelock-peers:7400,tidelock-2.tidelock-peers:7400" }
                # With the servers' certificate, backups work before any user exists.
                - { name: TIDELOCK_TLS, value: /etc/tidelock/tls/server.pem }
              volumeMounts:
                - { name: backup, mountPath: /var/lib/tidelock-backup }
                - { name: tls, mountPath: /etc/tidelock/tls, readOnly: true }
          # The image has no shell, so this log is where you look up the files.
          containers:
            - name: list
              image: registry.example/tidelock:0.6.0
              resources: {"limits":{"memory":"2Gi"},"requests":{"cpu":"250m","memory":"512Mi"}}
              securityContext: {"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]},"readOnlyRootFilesystem":true}
              command: [tidelock, backup, list, /var/lib/tidelock-backup]
              volumeMounts:
                - { name: backup, mountPath: /var/lib/tidelock-backup }
          volumes:
            - name: backup
              persistentVolumeClaim: { claimName: tidelock-backup }
            - name: tls
              secret: { secretName: tidelock-server, defaultMode: 0440 }
