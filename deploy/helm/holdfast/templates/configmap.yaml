{{- if kindIs "invalid" .Values.bootstrapExpect -}}
# How many empty nodes form a new cluster. It's outside the StatefulSet, so that changing replicas restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "holdfast.name" . }}-bootstrap
  {{ include "holdfast.meta" (list . dict) }}
data:
  expect: {{ int .Values.replicas | quote }}
{{- end }}
