{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "polymq.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- merge (include "polymq.labels" . | fromYaml) .Values.serviceMonitor.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "polymq.selectorLabels" . | nindent 6 }}
      app.kubernetes.io/component: broker
  endpoints:
    - port: api
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      scheme: {{ if include "polymq.requiresTls" . }}https{{ else }}http{{ end }}
      {{- if .Values.serviceMonitor.tlsConfig }}
      tlsConfig:
        {{- toYaml .Values.serviceMonitor.tlsConfig | nindent 8 }}
      {{- else if include "polymq.requiresTls" . }}
      {{- /* Prometheus dials a pod's address, which no certificate has. */}}
      tlsConfig:
        serverName: {{ include "polymq.host" . }}
        {{- with (include "polymq.tls" . | fromYaml).secret }}
        ca:
          secret: { name: {{ quote . }}, key: ca.crt }
        {{- end }}
      {{- end }}
      {{- if .Values.serviceMonitor.tokenSecret }}
      authorization:
        credentials: { name: {{ quote .Values.serviceMonitor.tokenSecret }}, key: token }
      {{- else if include "polymq.isSecured" . }}
      basicAuth:
        username: { name: {{ include "polymq.nameOf" (list . "metrics") }}, key: username }
        password: { name: {{ include "polymq.nameOf" (list . "metrics") }}, key: password }
      {{- end }}
{{- end }}
