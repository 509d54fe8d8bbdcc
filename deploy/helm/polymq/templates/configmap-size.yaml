{{- if include "polymq.plansPartitions" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "polymq.fullname" . }}-size
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "polymq.labels" . | nindent 4 }}
data:
  initialNodes: {{ max 3 .Values.cluster.replicas | quote }}
{{- end }}
