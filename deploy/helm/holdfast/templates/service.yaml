{{- $name := include "holdfast.name" . -}}
# For clients. Contains only nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{ include "holdfast.meta" (list . dict) }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{ include "holdfast.labels" . }}
  ports:
    - {name: http, port: 8080, targetPort: http}
    {{- if .Values.redis.enabled }}
    - {name: redis, port: 6379, targetPort: redis}
    {{- end }}
---
# For the connections between nodes. Contains all nodes, because a node is not ready before it has found the others.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  {{ include "holdfast.meta" (list . (dict "app.kubernetes.io/component" "nodes")) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "holdfast.labels" . }}
  ports:
    - {name: http, port: 8080, targetPort: http}
    - {name: cluster, port: 7001, targetPort: cluster}
    - {name: gossip-tcp, port: 7101, targetPort: gossip-tcp, protocol: TCP}
    - {name: gossip-udp, port: 7101, targetPort: gossip-udp, protocol: UDP}
---
# An address that leads to some node and never changes. After a restart of all pods, the nodes find each other through it, while
# the DNS cache still has their former addresses.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-join
  {{ include "holdfast.meta" (list . dict) }}
spec:
  publishNotReadyAddresses: true
  selector: {{ include "holdfast.labels" . }}
  ports:
    - {name: gossip-tcp, port: 7101, targetPort: gossip-tcp, protocol: TCP}
