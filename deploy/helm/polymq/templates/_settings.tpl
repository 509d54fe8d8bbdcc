{{/* The ports that the broker opens, as a YAML map from name to number. */}}
{{- define "polymq.ports" -}}
{{- $tls := .Values.tls -}}
{{- with .Values.listeners -}}
api: {{ .api.port }}
{{- if .aws.enabled }}
aws: {{ .aws.port }}
{{- end }}
{{- if .pubsub.enabled }}
pubsub: {{ .pubsub.port }}
{{- end }}
{{- /* Service Bus clients also use AMQP's ports. */}}
{{- $amqpPorts := or .amqp.enabled (.serviceBus).enabled }}
{{- if and $amqpPorts (or (not $tls.existingSecret) $tls.allowPlain) }}
amqp: {{ .amqp.port }}
{{- end }}
{{- if and $amqpPorts $tls.existingSecret }}
amqps: {{ .amqp.tlsPort }}
{{- end }}
{{- if and .amqp.enabled .amqpManagement.enabled }}
amqp-management: {{ .amqpManagement.port }}
{{- end }}
{{- if and .amqp.enabled .amqpWebSocket.enabled }}
amqp-websocket: {{ .amqpWebSocket.port }}
{{- end }}
{{- if and .amqp.enabled (.stomp).enabled }}
{{- if or (not $tls.existingSecret) $tls.allowPlain }}
stomp: {{ .stomp.port }}
{{- end }}
{{- if $tls.existingSecret }}
stomp-tls: {{ .stomp.tlsPort }}
{{- end }}
{{- if (.stompWebSocket).enabled }}
stomp-websocket: {{ .stompWebSocket.port }}
{{- end }}
{{- end }}
{{- with .kafka }}
{{- if and .enabled (or (not $tls.existingSecret) $tls.allowPlain) }}
kafka: {{ .port }}
{{- end }}
{{- if and .enabled $tls.existingSecret }}
kafka-tls: {{ .tlsPort }}
{{- end }}
{{- end }}
{{- if and (.kafka).enabled (.schemaRegistry).enabled }}
schema-registry: {{ .schemaRegistry.port }}
{{- end }}
{{- if (.serviceBus).enabled }}
service-bus: {{ .serviceBus.port }}
{{- end }}
{{- if (.mqtt).enabled }}
{{- if or (not $tls.existingSecret) $tls.allowPlain }}
mqtt: {{ .mqtt.port }}
{{- end }}
{{- if $tls.existingSecret }}
mqtts: {{ .mqtt.tlsPort }}
{{- end }}
mqtt-ws: {{ .mqtt.wsPort }}
{{- end }}
{{- if .grpc.enabled }}
grpc: {{ .grpc.port }}
{{- end }}
{{- if .rest.enabled }}
rest: {{ .rest.port }}
{{- end }}
{{- end }}
{{- end }}

{{/*
The settings that the chart derives from its values, because the Service, the probes or the volumes depend on them. For each variable:
its key in the configuration file, the chart value that controls it, and its value. A setting without a value is left unset.
*/}}
{{- define "polymq.managedSettings" -}}
{{- $cluster := eq .Values.mode "cluster" -}}
STORE_ENGINE: { key: store.engine, from: mode, value: {{ ternary "nats" "disk" $cluster }} }
{{- if $cluster }}
{{- with .Values.cluster.nats }}
NATS_URL:
  key: nats.url
  from: cluster.nats.url
  value: {{ required "Set cluster.nats.url to the addresses of your NATS servers. Cluster mode keeps its store in NATS JetStream." .url | quote }}
{{- if .credentialsSecret }}
NATS_CREDENTIALS_FILENAME: { key: nats.credentialsFilename, from: cluster.nats.credentialsSecret, value: /etc/polymq/nats/nats.creds }
{{- end }}
{{- end }}
{{- else }}
STORE_PATH: { key: store.path, from: persistence, value: /data }
{{- end }}
{{- with .Values.listeners }}
API_PORT: { key: api.port, from: listeners.api.port, value: {{ .api.port }} }
CONNECTORS_AWS_ENABLE: { key: connectors.aws.enable, from: listeners.aws.enabled, value: {{ .aws.enabled }} }
CONNECTORS_AWS_PORT: { key: connectors.aws.port, from: listeners.aws.port, value: {{ .aws.port }} }
CONNECTORS_GCP_ENABLE: { key: connectors.gcp.enable, from: listeners.pubsub.enabled, value: {{ .pubsub.enabled }} }
CONNECTORS_PUB_SUB_PORT: { key: connectors.pubSub.port, from: listeners.pubsub.port, value: {{ .pubsub.port }} }
CONNECTORS_AMQP_ENABLE: { key: connectors.amqp.enable, from: listeners.amqp.enabled, value: {{ .amqp.enabled }} }
CONNECTORS_AMQP_PORT: { key: connectors.amqp.port, from: listeners.amqp.port, value: {{ .amqp.port }} }
CONNECTORS_AMQP_TLS_PORT: { key: connectors.amqp.tlsPort, from: listeners.amqp.tlsPort, value: {{ .amqp.tlsPort }} }
CONNECTORS_AMQP_MANAGEMENT_ENABLE: { key: connectors.amqp.managementEnable, from: listeners.amqpManagement.enabled, value: {{ .amqpManagement.enabled }} }
CONNECTORS_AMQP_MANAGEMENT_PORT: { key: connectors.amqp.managementPort, from: listeners.amqpManagement.port, value: {{ .amqpManagement.port }} }
CONNECTORS_AMQP_WEB_SOCKET_ENABLE: { key: connectors.amqp.webSocketEnable, from: listeners.amqpWebSocket.enabled, value: {{ .amqpWebSocket.enabled }} }
CONNECTORS_AMQP_WEB_SOCKET_PORT: { key: connectors.amqp.webSocketPort, from: listeners.amqpWebSocket.port, value: {{ .amqpWebSocket.port }} }
{{- /* `helm upgrade --reuse-values` from an older chart leaves the values of newer protocols out. */}}
{{- with .kafka }}
CONNECTORS_KAFKA_ENABLE: { key: connectors.kafka.enable, from: listeners.kafka.enabled, value: {{ .enabled }} }
CONNECTORS_KAFKA_PORT: { key: connectors.kafka.port, from: listeners.kafka.port, value: {{ .port }} }
CONNECTORS_KAFKA_TLS_PORT: { key: connectors.kafka.tlsPort, from: listeners.kafka.tlsPort, value: {{ .tlsPort }} }
CONNECTORS_KAFKA_ADVERTISED_HOST:
  key: connectors.kafka.advertisedHost
  from: listeners.kafka.advertisedHost
  value: {{ .advertisedHost | default (printf "%s.%s.svc" (include "polymq.fullname" $) $.Release.Namespace) | quote }}
{{- end }}
{{- if (.schemaRegistry).enabled }}
CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT: { key: connectors.kafka.schemaRegistryPort, from: listeners.schemaRegistry.port, value: {{ .schemaRegistry.port }} }
{{- end }}
{{- with .stomp }}
CONNECTORS_STOMP_ENABLE: { key: connectors.stomp.enable, from: listeners.stomp.enabled, value: {{ .enabled }} }
CONNECTORS_STOMP_PORT: { key: connectors.stomp.port, from: listeners.stomp.port, value: {{ .port }} }
CONNECTORS_STOMP_TLS_PORT: { key: connectors.stomp.tlsPort, from: listeners.stomp.tlsPort, value: {{ .tlsPort }} }
{{- end }}
CONNECTORS_STOMP_WEB_SOCKET_ENABLE: { key: connectors.stomp.webSocketEnable, from: listeners.stompWebSocket.enabled, value: {{ (.stompWebSocket).enabled | default false }} }
{{- with .stompWebSocket }}
CONNECTORS_STOMP_WEB_SOCKET_PORT: { key: connectors.stomp.webSocketPort, from: listeners.stompWebSocket.port, value: {{ .port }} }
{{- end }}
{{- with .serviceBus }}
CONNECTORS_SERVICE_BUS_ENABLE: { key: connectors.serviceBus.enable, from: listeners.serviceBus.enabled, value: {{ .enabled }} }
CONNECTORS_SERVICE_BUS_PORT: { key: connectors.serviceBus.port, from: listeners.serviceBus.port, value: {{ .port }} }
{{- end }}
{{- with .mqtt }}
CONNECTORS_MQTT_ENABLE: { key: connectors.mqtt.enable, from: listeners.mqtt.enabled, value: {{ .enabled }} }
CONNECTORS_MQTT_PORT: { key: connectors.mqtt.port, from: listeners.mqtt.port, value: {{ .port }} }
CONNECTORS_MQTT_TLS_PORT: { key: connectors.mqtt.tlsPort, from: listeners.mqtt.tlsPort, value: {{ .tlsPort }} }
CONNECTORS_MQTT_WS_PORT: { key: connectors.mqtt.wsPort, from: listeners.mqtt.wsPort, value: {{ .wsPort }} }
{{- end }}
GRPC_ENABLE: { key: grpc.enable, from: listeners.grpc.enabled, value: {{ .grpc.enabled }} }
GRPC_PORT: { key: grpc.port, from: listeners.grpc.port, value: {{ .grpc.port }} }
REST_ENABLE: { key: rest.enable, from: listeners.rest.enabled, value: {{ .rest.enabled }} }
REST_PORT: { key: rest.port, from: listeners.rest.port, value: {{ .rest.port }} }
{{- end }}
{{- with .Values.tls }}
{{- $on := not (empty .existingSecret) }}
{{- $mutual := ne .clientCertificates "none" }}
{{- if and $mutual (not $on) }}
{{- fail "tls.clientCertificates needs TLS. Set tls.existingSecret to a Secret with tls.crt, tls.key and ca.crt." }}
{{- end }}
SECURITY_CERT_DATA: { key: security.certData, from: tls.existingSecret }
SECURITY_CERT_FILENAME: { key: security.certFilename, from: tls.existingSecret{{ if $on }}, value: /etc/polymq/tls/tls.crt{{ end }} }
SECURITY_KEY_FILENAME: { key: security.keyFilename, from: tls.existingSecret{{ if $on }}, value: /etc/polymq/tls/tls.key{{ end }} }
SECURITY_ALLOW_PLAIN: { key: security.allowPlain, from: tls.allowPlain{{ if $on }}, value: {{ .allowPlain }}{{ end }} }
SECURITY_CA_DATA: { key: security.caData, from: tls.clientCertificates }
SECURITY_CA_FILENAME: { key: security.caFilename, from: tls.clientCertificates{{ if $mutual }}, value: /etc/polymq/tls/ca.crt{{ end }} }
SECURITY_CLIENT_CERT: { key: security.clientCert, from: tls.clientCertificates{{ if $mutual }}, value: {{ .clientCertificates }}{{ end }} }
{{- end }}
{{- end }}

{{/* The text of the configuration file. */}}
{{- define "polymq.config" -}}
{{- if kindIs "string" .Values.config }}{{ .Values.config }}{{ else if .Values.config }}{{ toYaml .Values.config }}{{ end -}}
{{- end }}

{{/* The container's environment. A setting that contradicts the chart is refused, because the chart would silently override it. */}}
{{- define "polymq.env" -}}
{{- $env := dict -}}
{{- range $name, $value := .Values.settings -}}
  {{- /* JSON keeps large numbers out of scientific notation, and is how a variable holds a list of declarations. */ -}}
  {{- if not (kindIs "invalid" $value) -}}
    {{- $_ := set $env $name (ternary $value (toJson $value) (kindIs "string" $value)) -}}
  {{- end -}}
{{- end -}}
{{- $config := include "polymq.config" . | fromYaml -}}
{{- range $name, $setting := include "polymq.managedSettings" . | fromYaml -}}
  {{- $value := ternary (toString $setting.value) "" (hasKey $setting "value") -}}
  {{- $inFile := $config -}}
  {{- range splitList "." $setting.key -}}
    {{- if kindIs "map" $inFile }}{{ $inFile = get $inFile . }}{{ else }}{{ $inFile = "" }}{{ end -}}
  {{- end -}}
  {{- range $place, $given := dict (print "settings." $name) (get $env $name) (print "config." $setting.key) $inFile -}}
    {{- if not (has (lower (toString $given)) (list "" "<nil>" (lower $value))) -}}
      {{- fail (printf "%s conflicts with a setting that the chart controls. Remove it and use the chart value %s instead." $place $setting.from) -}}
    {{- end -}}
  {{- end -}}
  {{- if $value }}{{ $_ := set $env $name $value }}{{ end -}}
{{- end -}}
{{- /* A variable would override the configuration file and the Secrets' variables, and the chart cannot read a Secret. */ -}}
{{- $plansPartitions := include "polymq.plansPartitions" . -}}
{{- if and $plansPartitions (not (or .Values.existingConfigSecret .Values.existingSecrets)) -}}
  {{- $_ := set $env "NATS_PARTITIONS" "4" -}}
{{- end -}}
{{- if or .Values.config .Values.existingConfigSecret -}}
  {{- $_ := set $env "POLYMQ_CONFIG" "/etc/polymq/config/polymq.yaml" -}}
{{- end -}}
{{- /* Lets `kubectl exec … -- polymq` find the API on any port. */ -}}
{{- if not (hasKey $env "POLYMQ_API") -}}
  {{- $scheme := ternary "https" "http" (not (empty (include "polymq.requiresTls" .))) -}}
  {{- $_ := set $env "POLYMQ_API" (printf "%s://127.0.0.1:%d" $scheme (int .Values.listeners.api.port)) -}}
{{- end -}}
{{- $list := list -}}
{{- range $name, $value := $env -}}
  {{- /* Kubernetes expands $(NAME) in a value and turns $$ into $. */ -}}
  {{- $list = append $list (dict "name" $name "value" (replace "$" "$$" $value)) -}}
{{- end -}}
{{- /* The value is not in the pod template, so a change of the replicas replaces no pod. Only a new cluster uses it. */ -}}
{{- if and $plansPartitions (not (or (hasKey $env "NATS_INITIAL_NODES") (hasKey ($config.nats | default dict) "initialNodes"))) -}}
  {{- $source := dict "name" (printf "%s-size" (include "polymq.fullname" .)) "key" "initialNodes" -}}
  {{- $list = append $list (dict "name" "NATS_INITIAL_NODES" "valueFrom" (dict "configMapKeyRef" $source)) -}}
{{- end -}}
{{- toYaml $list -}}
{{- end }}

{{/* Not empty when the chart chooses the partitions of a cluster, because neither `settings` nor `config` does. */}}
{{- define "polymq.plansPartitions" -}}
{{- $inFile := ((include "polymq.config" . | fromYaml).nats).partitions -}}
{{- if and (eq .Values.mode "cluster") (not (or $inFile (.Values.settings).NATS_PARTITIONS)) }}true{{ end -}}
{{- end }}

{{/* Not empty when the API port refuses plain HTTP. */}}
{{- define "polymq.requiresTls" -}}
{{- if and .Values.tls.existingSecret (not .Values.tls.allowPlain) }}true{{ end -}}
{{- end }}
