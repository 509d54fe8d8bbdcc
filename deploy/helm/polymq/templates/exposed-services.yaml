{{- range $listener, $ports := include "polymq.exposedPorts" . | fromYaml }}
{{- $service := get $.Values.expose $listener }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "polymq.metadata" (list $ (include "polymq.nameOf" (list $ (kebabcase $listener)))) | nindent 2 }}
  {{- with $service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  {{- with $service.spec }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  selector:
    {{- include "polymq.selectorLabels" $ | nindent 4 }}
  ports:
    {{- range $name, $port := $ports }}
    - name: {{ $name }}
      port: {{ $port }}
      targetPort: {{ ternary "kafka-outside" $name (eq $name "kafka") }}
      {{- with get ($service.nodePorts | default dict) $name }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
{{- end }}
