{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "polymq.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "polymq.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels:
      {{- include "polymq.selectorLabels" . | nindent 6 }}
{{- end }}
