{{- if include "polymq.runsNats" . }}
{{- $name := include "polymq.natsName" . }}
{{- $nats := .Values.cluster.nats }}
{{- range ((((include "polymq.installedWorkload" . | fromYaml).spec).template).spec).containers }}
{{- range .env }}
{{- if and (eq .name "NATS_URL") (ne (toString .value) (include "polymq.natsUrl" $)) }}
{{- fail (printf "This cluster keeps its messages on the NATS servers %s. Set cluster.nats.url to them, or it would begin empty on new servers." .value) }}
{{- end }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "polymq.metadata" (list . $name) | nindent 2 }}
spec:
  replicas: 3
  serviceName: {{ $name }}
  # No server is ready before two of them run.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels:
      {{- include "polymq.selectorLabelsOf" (list . "nats") | nindent 6 }}
  template:
    {{- include "polymq.withOverrides" (list (include "polymq.natsPod" .) $nats.podOverrides) | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $nats.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "polymq.claimTemplateSize" (list . $name "cluster.nats.persistence.size" $nats.persistence.size) | quote }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "polymq.metadata" (list . $name) | nindent 2 }}
data:
  {{- dict "nats.conf" (include "polymq.natsConfig" .) | toYaml | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "polymq.metadata" (list . $name) | nindent 2 }}
spec:
  clusterIP: None
  # The servers must find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "polymq.selectorLabelsOf" (list . "nats") | nindent 4 }}
  ports:
    - { name: client, port: 4222, appProtocol: {{ if include "polymq.isSecured" . }}tls{{ else }}tcp{{ end }} }
    - { name: route, port: 6222, appProtocol: {{ if include "polymq.isSecured" . }}tls{{ else }}tcp{{ end }} }
{{- end }}
