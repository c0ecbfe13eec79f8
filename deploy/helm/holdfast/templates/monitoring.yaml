{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "holdfast.name" . }}
  {{ include "holdfast.meta" (list . .Values.serviceMonitor.labels) }}
spec:
  # The service between nodes also has those that are not ready.
  selector:
    matchLabels: {app.kubernetes.io/name: {{ include "holdfast.name" . }}, app.kubernetes.io/component: nodes}
  endpoints:
    - port: http
      interval: {{ .Values.serviceMonitor.interval }}
      {{- if .Values.tls.secretName }}
      scheme: https
      # The certificate doesn't name the address of each pod. Prometheus sends no secret.
      tlsConfig: {insecureSkipVerify: true}
      {{- end }}
      relabelings:
        - {targetLabel: job, replacement: {{ include "holdfast.job" . }}}
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "holdfast.name" . }}
  {{ include "holdfast.meta" (list . .Values.prometheusRule.labels) }}
spec:
  {{- .Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
