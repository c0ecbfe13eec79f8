# Kubernetes may evict only one Holdfast node at a time, because two of three nodes are the quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
  labels:
    app.kubernetes.io/name: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: holdfast}
