# The release's image, in your own registry. Required.
image: ""
imagePullPolicy: ""
imagePullSecrets: []

# The number of servers. To lower it, first remove the servers from the cluster: see README.md.
replicas: 3
# Each server needs its own node. Set this only for tests: a node's failure can then lose the quorum.
shareNodes: false

# `helm install` creates the cluster, unless the volumes have one. Turn this off to restore a backup
# instead, and for tools that use `helm template`, because they would repeat it.
init: true

# The name that you passed to `tidelock cert new`.
cluster: tidelock
# The Secret that contains server.pem. Default: RELEASE-server.
tlsSecret: ""
# Further keys of tidelockd.conf, such as {cache-bytes: 256Mi}. {zookeeper: 2181} also opens that
# port in the Services and the NetworkPolicy.
settings: {}

# Each server's volume. Default class: the cluster's. Unless you set tree-bytes-max, the chart
# limits the data to what fits: a quarter of the size beyond 2Gi, and at most 16Gi.
storage:
  size: 10Gi
  className: ""

# Set no CPU limit: throttling the leader for 150 ms can trigger an election.
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 2Gi }

# For all pods, as in a pod's specification.
nodeSelector: {}
tolerations: []
priorityClassName: ""
serviceAccountName: ""
podLabels: {}
podAnnotations: {}
# Replaces the user and group 999, and the fsGroup that gives them the volumes.
podSecurityContext: {}
# Adds to the containers' security context.
securityContext: {}
# The Jobs get only its nodeAffinity.
affinity: {}

# For the servers. By default, they are spread over the zones where possible.
topologySpreadConstraints: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

service:
  type: ClusterIP
  annotations: {}

# Objects for the Prometheus Operator.
monitoring:
  podMonitor: false
  # The alert rules cover every cluster that Prometheus scrapes, so enable them in one release.
  rules: false
  # The labels by which your Prometheus selects both objects.
  labels: {}
  # The URL of your copy of the directory docs, for the links to the runbook.
  docsUrl: ""

backup:
  enabled: true
  schedule: "0 * * * *"
  # The period of the schedule, in m or h. `tidelock doctor` warns after two missed backups.
  every: 1h
  keep: 24h,14d,8w
  # The chart creates the claim RELEASE-backup, unless you name your own. These rules keep up to 46
  # copies of the data.
  existingClaim: ""
  size: 20Gi
  className: ""
  accessMode: ReadWriteOnce
  # Also archive the log, for restores to a point in time. It needs accessMode: ReadWriteMany.
  archive: false
  # A Secret with the file backup.access, of a user with the permission `backup` on `/`. The Job then
  # does not get server.pem.
  accessSecret: ""
  # The three commands of docs/operations/backup-restore.md#upload-backups.
  offsite:
    upload: ""
    download: ""
    list: ""
    # An image with the release's programs, bash and the commands' tools. Default: `image`.
    image: ""
    # A Secret that the commands find in /etc/tidelock/files.
    secret: ""
