{{- $name := .Release.Name -}}
{{- $zookeeper := include "tidelock.zookeeperPort" . -}}
# For applications: any server that is ready. It reports the addresses of the others.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
  {{- with (.Values.service).annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ (.Values.service).type | default "ClusterIP" }}
  ipFamilyPolicy: PreferDualStack
  selector: { app: {{ $name }} }
  ports:
    - { name: client, port: 7400, targetPort: client }
    {{- with $zookeeper }}
    - { name: zookeeper, port: {{ . }}, targetPort: zookeeper }
    {{- end }}
---
# The servers' names. They must resolve before the pods are ready, because a new cluster starts
# only when all servers are connected.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels: { app: {{ $name }} }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports:
    - { name: client, port: 7400, targetPort: client }
    - { name: peer, port: 7401, targetPort: peer }
    - { name: admin, port: 7402, targetPort: admin }
    {{- with $zookeeper }}
    - { name: zookeeper, port: {{ . }}, targetPort: zookeeper }
    {{- end }}
---
# Only servers may connect to the peer port. Clients authenticate, so their port is not restricted.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  podSelector:
    matchLabels: { app: {{ $name }} }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7400 }, { port: 7402 }{{ with $zookeeper }}, { port: {{ . }} }{{ end }}]
    - ports: [{ port: 7401 }]
      from: [{ podSelector: { matchLabels: { app: {{ $name }} } } }]
