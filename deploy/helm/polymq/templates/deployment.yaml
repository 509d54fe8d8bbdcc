{{- if eq .Values.mode "cluster" }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "polymq.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "polymq.labels" . | nindent 4 }}
  {{- include "polymq.restoreAnnotation" . | nindent 2 }}
spec:
  replicas: {{ if include "polymq.isRestoring" . }}0{{ else }}{{ .Values.cluster.replicas }}{{ end }}
  # One pod at a time, with a pause in which the new pod catches up and takes its share of the partitions.
  minReadySeconds: 10
  strategy:
    type: RollingUpdate
    {{- if gt (int .Values.cluster.replicas) 1 }}
    # An old pod stops before its successor starts, so a rollout needs no room for an extra pod.
    rollingUpdate: { maxUnavailable: 1, maxSurge: 0 }
    {{- else }}
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
    {{- end }}
  selector:
    matchLabels:
      {{- include "polymq.selectorLabels" . | nindent 6 }}
  template:
    {{- include "polymq.pod" . | nindent 4 }}
{{- end }}
