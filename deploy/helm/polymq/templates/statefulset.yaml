{{- if eq .Values.mode "single" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "polymq.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "polymq.labels" . | nindent 4 }}
spec:
  # A second replica would be a separate broker with its own messages. Use cluster mode for more pods.
  replicas: 1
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
            storage: {{ quote .Values.persistence.size }}
  {{- end }}
{{- end }}
