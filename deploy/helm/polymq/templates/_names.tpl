{{/* A StatefulSet's name may have 52 characters: Kubernetes appends a hash to it in a label. */}}
{{- define "polymq.fullname" -}}
{{- $default := ternary .Release.Name (printf "%s-polymq" .Release.Name) (contains "polymq" .Release.Name) -}}
{{- .Values.fullnameOverride | default $default | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "polymq.selectorLabels" -}}
app.kubernetes.io/name: polymq
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "polymq.labels" -}}
{{ include "polymq.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}
