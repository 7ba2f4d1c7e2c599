# Generated from the Helm chart by tests/kubernetes/generate.py (ba47d0c463c3f936).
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
