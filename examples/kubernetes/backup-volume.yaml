# Generated from the Helm chart by tests/kubernetes/generate.py (40c85f0923a4d4c9).
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: tidelock-backup
  labels: { app: tidelock-backup }
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 20Gi } }
