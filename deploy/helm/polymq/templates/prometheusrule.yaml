{{- if .Values.prometheusRule.enabled }}
{{- $name := include "polymq.fullname" . }}
{{- /* Each release has its own rules, so they must see only the series of its ServiceMonitor. */}}
{{- $own := printf "namespace=%q, job=%q" .Release.Namespace $name }}
{{- $rules := .Files.Get "gen/alerts.yaml" | fromYaml }}
{{- range $rules.groups }}
{{- range .rules }}
  {{- $expr := replace `job=~".*polymq.*"` $own .expr }}
  {{- $expr = regexReplaceAll `(polymq_\w+)\{` $expr (printf "${1}{%s, " $own) }}
  {{- $expr = regexReplaceAll `(polymq_\w+)([^\w{]|$)` $expr (printf "${1}{%s}${2}" $own) }}
  {{- $_ := set . "expr" $expr }}
  {{- $_ := set .labels "namespace" $.Release.Namespace }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- merge (include "polymq.labels" . | fromYaml) (.Values.prometheusRule.labels | default dict) | toYaml | nindent 4 }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
