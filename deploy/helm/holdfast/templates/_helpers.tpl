{{/*
The name of all objects: the release's name, with "holdfast" if that is not a part of it. It has at most 52 characters, because
Kubernetes adds 11 to the name of a StatefulSet, and refuses labels with more than 63.
*/}}
{{- define "holdfast.name" -}}
{{- $name := ternary .Release.Name (printf "%s-holdfast" .Release.Name) (contains "holdfast" .Release.Name) -}}
{{- $name = default $name .Values.fullnameOverride | trunc 52 | trimSuffix "-" -}}
{{- if contains "." $name -}}
{{- fail (printf "Kubernetes refuses %s as the name of a service: set fullnameOverride to a name without dots" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/*
The labels that select the pods. They must never change, because Kubernetes refuses to change the selector of a StatefulSet.
Releases in the same namespace differ in the name.
*/}}
{{- define "holdfast.labels" -}}
{app.kubernetes.io/name: {{ include "holdfast.name" . }}}
{{- end -}}

{{- define "holdfast.secret" -}}
{{- default (printf "%s-keys" (include "holdfast.name" .)) .Values.existingSecret -}}
{{- end -}}

{{- define "holdfast.image" -}}
{{- $repository := required "set image.repository to the image in your registry, such as registry.example.com/holdfast" .Values.image.repository -}}
{{- if .Values.image.digest -}}
{{ $repository }}@{{ .Values.image.digest }}
{{- else -}}
{{ $repository }}:{{ default .Chart.AppVersion .Values.image.tag }}
{{- end -}}
{{- end -}}

{{/*
90 % of the memory limit, for GOMEMLIMIT. Empty if there is no limit, or one in a rare unit.
*/}}
{{- define "holdfast.memory" -}}
{{- $limit := ((.Values.resources).limits).memory | toString -}}
{{- $units := dict "Mi" 1048576 "Gi" 1073741824 "M" 1000000 "G" 1000000000 -}}
{{- $unit := regexFind "[A-Za-z]+$" $limit -}}
{{- if hasKey $units $unit -}}
{{- mulf (trimSuffix $unit $limit | float64) (get $units $unit) 0.9 | int64 -}}
{{- end -}}
{{- end -}}

{{/*
The job of the metrics. The alerts need "holdfast" in its name, and one job for each cluster.
*/}}
{{- define "holdfast.job" -}}
{{ .Release.Namespace }}/{{ include "holdfast.name" . }}{{ if not (contains "holdfast" (include "holdfast.name" .)) }}-holdfast{{ end }}
{{- end -}}

{{/*
The namespace and the labels of an object. Takes a list: the context, and labels that the object has in addition.
*/}}
{{- define "holdfast.meta" -}}
{{- $root := first . -}}
namespace: {{ $root.Release.Namespace | quote }}
  labels: {{- mergeOverwrite (deepCopy $root.Values.commonLabels) (last .) (include "holdfast.labels" $root | fromYaml) | toYaml | nindent 4 }}
{{- end -}}

{{/*
A probe. Takes a list: the context, the path, and the probe's values. These may replace the request by another check.
*/}}
{{- define "holdfast.probe" -}}
{{- $probe := omit (last .) "enabled" -}}
{{- if not (or $probe.exec $probe.tcpSocket $probe.grpc) -}}
{{- $request := dict "path" (index . 1) "port" "http" "scheme" (ternary "HTTPS" "HTTP" (not (empty (first .).Values.tls.secretName))) -}}
{{- $probe = mergeOverwrite (dict "httpGet" $request) $probe -}}
{{- end -}}
{{- toYaml $probe -}}
{{- end -}}

{{- define "holdfast.serviceAccount" -}}
{{- .Values.serviceAccount.name | default .Values.serviceAccountName | default (ternary (include "holdfast.name" .) "" .Values.serviceAccount.create) -}}
{{- end -}}
