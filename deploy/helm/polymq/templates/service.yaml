apiVersion: v1
kind: Service
metadata:
  name: {{ include "polymq.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "polymq.labels" . | nindent 4 }}
    app.kubernetes.io/component: broker
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "polymq.selectorLabels" . | nindent 4 }}
  ports:
    {{- range $name, $port := include "polymq.ports" . | fromYaml }}
    - { name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }} }
    {{- end }}
{{- if eq .Values.mode "single" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "polymq.fullname" . }}-headless
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "polymq.labels" . | nindent 4 }}
spec:
  clusterIP: None
  selector:
    {{- include "polymq.selectorLabels" . | nindent 4 }}
  ports:
    - { name: api, port: {{ .Values.listeners.api.port }}, targetPort: api }
{{- end }}
