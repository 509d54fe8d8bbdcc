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

{{/* The name of a further object, such as polymq-nats. Takes (list ROOT SUFFIX). */}}
{{- define "polymq.nameOf" -}}
{{- $suffix := index . 1 -}}
{{- $name := include "polymq.fullname" (first .) -}}
{{- $room := int (sub 51 (len $suffix)) -}}
{{- /* Two long names may differ only in the part that is cut off. */ -}}
{{- if gt (len $name) $room }}{{ $name = print (trunc (int (sub $room 6)) $name) (sha256sum $name | trunc 6) }}{{ end -}}
{{- $name }}-{{ $suffix -}}
{{- end }}

{{/* The name by which clients in the Kubernetes cluster reach the broker. */}}
{{- define "polymq.host" -}}
{{ include "polymq.fullname" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The labels that select the pods of NATS or of the jobs, which the broker's Service must not select. Takes (list ROOT PART). */}}
{{- define "polymq.selectorLabelsOf" -}}
app.kubernetes.io/name: polymq-{{ index . 1 }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
{{- end }}

{{/* The name, namespace and labels of an object. Takes (list ROOT NAME). */}}
{{- define "polymq.metadata" -}}
name: {{ index . 1 }}
namespace: {{ (first .).Release.Namespace | quote }}
labels:
  {{- include "polymq.labels" (first .) | nindent 2 }}
{{- end }}

{{/* The annotations of an object that must outlive the release, because stored messages depend on it. */}}
{{- define "polymq.kept" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false
{{- end }}
