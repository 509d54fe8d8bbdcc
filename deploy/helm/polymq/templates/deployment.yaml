{{- if eq .Values.mode "cluster" }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "polymq.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "polymq.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.cluster.replicas }}
  # One pod at a time, with a pause in which the new pod catches up and takes its share of the partitions.
  minReadySeconds: 10
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels:
      {{- include "polymq.selectorLabels" . | nindent 6 }}
  template:
    {{- include "polymq.pod" . | nindent 4 }}
{{- end }}
