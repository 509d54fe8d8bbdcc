{{- if .Values.config }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "polymq.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "polymq.labels" . | nindent 4 }}
data:
  {{- dict "polymq.yaml" (include "polymq.config" .) | toYaml | nindent 2 }}
{{- end }}
