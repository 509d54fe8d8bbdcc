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
# As a hook, it is written after the volumes have grown, and no rollback lowers the limits below what the servers already hold.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "polymq.metadata" (list . (include "polymq.nameOf" (list . "nats-limits"))) | nindent 2 }}
  annotations: { helm.sh/hook: 'pre-install,pre-upgrade', helm.sh/hook-weight: '3', helm.sh/hook-delete-policy: before-hook-creation }
data:
  SERVER_BYTES: {{ include "polymq.natsBytes" . | quote }}
  # The account's limit counts each of the three replicas.
  ACCOUNT_BYTES: {{ include "polymq.natsBytes" . | int64 | mul 3 | quote }}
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
