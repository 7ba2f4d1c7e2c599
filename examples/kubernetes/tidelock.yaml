# Three Tidelock servers, without an operator. README.md beside this file tells how to use it.
#
# Every pod has the same flags for ever: an empty volume founds the cluster with the others, or joins it if
# it is there. So a pod may lose its address, its node and its volume.
apiVersion: v1
kind: ConfigMap
metadata:
  name: tidelock
  labels: { app: tidelock }
data:
  tidelockd.conf: |
    cluster = tidelock
    data    = /var/lib/tidelock
    client  = 0.0.0.0:7400
    peer    = 0.0.0.0:7401
    admin   = 0.0.0.0:7402

    # A pod's number says which of them it is: tidelock-0 is server 1.
    members = 1=tidelock-0.tidelock-peers:7401, 2=tidelock-1.tidelock-peers:7401, 3=tidelock-2.tidelock-peers:7401
    found-or-join = yes

    # The secret tidelock-server, made of what `tidelock cert new` writes.
    tls = /etc/tidelock/tls/server.pem
    access = closed
---
# For applications: one of the servers that are ready. It names the others.
apiVersion: v1
kind: Service
metadata:
  name: tidelock
  labels: { app: tidelock }
spec:
  selector: { app: tidelock }
  ports:
    - { name: client, port: 7400, targetPort: client }
---
# Names for the servers among themselves. They need them before they are ready: a new cluster begins when
# all have met.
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
# Nodes are drained one after the other: two of three servers always serve.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tidelock
  labels: { app: tidelock }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: tidelock }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidelock
  labels: { app: tidelock }
spec:
  serviceName: tidelock-peers
  replicas: 3 # change it here, together with `members`: `kubectl apply` reverts `kubectl scale`
  podManagementPolicy: Parallel # the first start needs all of them
  minReadySeconds: 10
  selector:
    matchLabels: { app: tidelock }
  template:
    metadata:
      labels: { app: tidelock }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "7402"
    spec:
      terminationGracePeriodSeconds: 30 # it hands over, and answers what it was asked
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: { matchLabels: { app: tidelock } }
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: tidelock } }
      containers:
        - name: tidelockd
          image: registry.example/tidelock:1 # your build of the Containerfile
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
          # A restart cures what /livez tells, and nothing that /readyz tells.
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
          # No limit of the processor: a leader that is held up for 150 ms is taken for dead.
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/tidelock }
            - { name: configuration, mountPath: /etc/tidelock/tidelockd.conf, subPath: tidelockd.conf }
            - { name: tls, mountPath: /etc/tidelock/tls, readOnly: true }
      volumes:
        - name: configuration
          configMap: { name: tidelock }
        - name: tls
          secret: { secretName: tidelock-server, defaultMode: 0440 }
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
