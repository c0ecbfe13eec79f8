{{- if .Values.podDisruptionBudget.enabled -}}
# Kubernetes may evict only one Holdfast node at a time, because two of three nodes are the quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "holdfast.name" . }}
  {{ include "holdfast.meta" (list . dict) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "holdfast.labels" . }}
{{- end }}
