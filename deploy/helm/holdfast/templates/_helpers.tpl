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
