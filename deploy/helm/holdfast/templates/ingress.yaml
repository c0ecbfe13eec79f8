{{- if .Values.ingress.enabled -}}
{{- if not .Values.ingress.hosts -}}
{{- fail "set ingress.hosts to the host names of the ingress" -}}
{{- end -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "holdfast.name" . }}
  {{ include "holdfast.meta" (list . dict) }}
  {{- with .Values.ingress.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with .Values.ingress.tlsSecretName }}
  tls:
    - hosts: {{- toYaml $.Values.ingress.hosts | nindent 8 }}
      secretName: {{ . }}
  {{- end }}
  rules:
    {{- range .Values.ingress.hosts }}
    - host: {{ . | quote }}
      http:
        paths:
          {{- /* Not /metrics, which needs no key, or /cluster. Some versions of ingress-nginx reject a dot in a path of type Prefix. */}}
          {{- range $path, $type := dict "/api" "Prefix" "/errors" "Prefix" "/.well-known/jwks.json" "ImplementationSpecific" }}
          - path: {{ $path }}
            pathType: {{ $type }}
            backend: {service: {name: {{ include "holdfast.name" $ }}, port: {name: http}}}
          {{- end }}
    {{- end }}
{{- end }}
