{{- if .Values.networkPolicy.enabled -}}
# Only nodes may connect to the ports between nodes. These ports require mutual TLS or encrypted gossip anyway.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "holdfast.name" . }}
  {{ include "holdfast.meta" (list . dict) }}
spec:
  podSelector:
    matchLabels: {{ include "holdfast.labels" . }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: http, protocol: TCP}
        {{- if .Values.redis.enabled }}
        - {port: redis, protocol: TCP}
        {{- end }}
      {{- with .Values.networkPolicy.from }}
      from:
        - podSelector:
            matchLabels: {{ include "holdfast.labels" $ }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
    - from:
        - podSelector:
            matchLabels: {{ include "holdfast.labels" . }}
      ports:
        - {port: cluster, protocol: TCP}
        - {port: gossip-tcp, protocol: TCP}
        - {port: gossip-udp, protocol: UDP}
{{- end }}
