{{- if eq .Values.mode "single" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "polymq.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "polymq.labels" . | nindent 4 }}
  {{- include "polymq.restoreAnnotation" . | nindent 2 }}
spec:
  # A second replica would be a separate broker with its own messages. Use cluster mode for more pods.
  replicas: {{ if include "polymq.isRestoring" . }}0{{ else }}1{{ end }}
  serviceName: {{ include "polymq.fullname" . }}-headless
  # With the default policy, an upgrade cannot replace a pod that a bad setting keeps from starting.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "polymq.selectorLabels" . | nindent 6 }}
  template:
    {{- include "polymq.pod" . | nindent 4 }}
  {{- if not .Values.persistence.existingClaim }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "polymq.claimTemplateSize" (list . (include "polymq.fullname" .) "persistence.size" .Values.persistence.size) | quote }}
  {{- end }}
{{- end }}
