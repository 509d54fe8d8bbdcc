{{/*
The settings that the chart derives from its values, because the Service, the probes or the volumes depend on them. For each variable:
its key in the configuration file, the chart value that controls it, and its value. A setting without a value is left unset.
*/}}
{{- define "polymq.managedSettings" -}}
{{- $cluster := eq .Values.mode "cluster" -}}
STORE_ENGINE: { key: store.engine, from: mode, value: {{ ternary "nats" "disk" $cluster }} }
{{- if $cluster }}
{{- with .Values.cluster.nats }}
NATS_URL: { key: nats.url, from: cluster.nats.url, value: {{ .url | default (include "polymq.natsUrl" $) | quote }} }
{{- if .credentialsSecret }}
NATS_CREDENTIALS_FILENAME: { key: nats.credentialsFilename, from: cluster.nats.credentialsSecret, value: /etc/polymq/nats/nats.creds }
{{- end }}
{{- end }}
{{- if include "polymq.runsNats" . }}
{{- $isSecured := include "polymq.isSecured" . }}
NATS_NAME: { key: nats.name, from: cluster.nats.url, value: polymq }
NATS_USER: { key: nats.user, from: cluster.nats.url, value: polymq }
NATS_PASSWORD: { key: nats.password, from: secure.enabled{{ if not $isSecured }}, value: polymq{{ end }} }
NATS_CA_FILENAME: { key: nats.caFilename, from: secure.enabled{{ if $isSecured }}, value: /etc/polymq/nats-tls/ca.crt{{ end }} }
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
CONNECTORS_KAFKA_ENABLE: { key: connectors.kafka.enable, from: listeners.kafka.enabled, value: {{ .kafka.enabled }} }
CONNECTORS_KAFKA_PORT: { key: connectors.kafka.port, from: listeners.kafka.port, value: {{ .kafka.port }} }
CONNECTORS_KAFKA_TLS_PORT: { key: connectors.kafka.tlsPort, from: listeners.kafka.tlsPort, value: {{ .kafka.tlsPort }} }
CONNECTORS_KAFKA_ADVERTISED_HOST:
  key: connectors.kafka.advertisedHost
  from: listeners.kafka.advertisedHost
  value: {{ .kafka.advertisedHost | default (include "polymq.host" $) | quote }}
{{- if (include "polymq.exposedPorts" $ | fromYaml).kafka }}
CONNECTORS_KAFKA_LISTENERS: { key: connectors.kafka.listeners, from: expose.kafka, value: {{ include "polymq.kafkaListeners" $ | quote }} }
{{- end }}
{{- if .schemaRegistry.enabled }}
CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT: { key: connectors.kafka.schemaRegistryPort, from: listeners.schemaRegistry.port, value: {{ .schemaRegistry.port }} }
{{- end }}
CONNECTORS_STOMP_ENABLE: { key: connectors.stomp.enable, from: listeners.stomp.enabled, value: {{ .stomp.enabled }} }
CONNECTORS_STOMP_PORT: { key: connectors.stomp.port, from: listeners.stomp.port, value: {{ .stomp.port }} }
CONNECTORS_STOMP_TLS_PORT: { key: connectors.stomp.tlsPort, from: listeners.stomp.tlsPort, value: {{ .stomp.tlsPort }} }
CONNECTORS_STOMP_WEB_SOCKET_ENABLE: { key: connectors.stomp.webSocketEnable, from: listeners.stompWebSocket.enabled, value: {{ .stompWebSocket.enabled }} }
CONNECTORS_STOMP_WEB_SOCKET_PORT: { key: connectors.stomp.webSocketPort, from: listeners.stompWebSocket.port, value: {{ .stompWebSocket.port }} }
CONNECTORS_SERVICE_BUS_ENABLE: { key: connectors.serviceBus.enable, from: listeners.serviceBus.enabled, value: {{ .serviceBus.enabled }} }
CONNECTORS_SERVICE_BUS_PORT: { key: connectors.serviceBus.port, from: listeners.serviceBus.port, value: {{ .serviceBus.port }} }
CONNECTORS_MQTT_ENABLE: { key: connectors.mqtt.enable, from: listeners.mqtt.enabled, value: {{ .mqtt.enabled }} }
CONNECTORS_MQTT_PORT: { key: connectors.mqtt.port, from: listeners.mqtt.port, value: {{ .mqtt.port }} }
CONNECTORS_MQTT_TLS_PORT: { key: connectors.mqtt.tlsPort, from: listeners.mqtt.tlsPort, value: {{ .mqtt.tlsPort }} }
CONNECTORS_MQTT_WS_PORT: { key: connectors.mqtt.wsPort, from: listeners.mqtt.wsPort, value: {{ .mqtt.wsPort }} }
GRPC_ENABLE: { key: grpc.enable, from: listeners.grpc.enabled, value: {{ .grpc.enabled }} }
GRPC_PORT: { key: grpc.port, from: listeners.grpc.port, value: {{ .grpc.port }} }
REST_ENABLE: { key: rest.enable, from: listeners.rest.enabled, value: {{ .rest.enabled }} }
REST_PORT: { key: rest.port, from: listeners.rest.port, value: {{ .rest.port }} }
{{- end }}
{{- with .Values.tls }}
{{- $tls := include "polymq.tls" $ | fromYaml }}
{{- $on := not (empty $tls.secret) }}
{{- $mutual := and $on (ne .clientCertificates "none") }}
{{- if or $on (not $tls.isOn) }}
SECURITY_CERT_DATA: { key: security.certData, from: tls.existingSecret }
SECURITY_CERT_FILENAME: { key: security.certFilename, from: tls.existingSecret{{ if $on }}, value: /etc/polymq/tls/tls.crt{{ end }} }
SECURITY_KEY_FILENAME: { key: security.keyFilename, from: tls.existingSecret{{ if $on }}, value: /etc/polymq/tls/tls.key{{ end }} }
SECURITY_ALLOW_PLAIN: { key: security.allowPlain, from: tls.allowPlain{{ if $on }}, value: {{ .allowPlain }}{{ end }} }
SECURITY_CA_DATA: { key: security.caData, from: tls.clientCertificates }
SECURITY_CA_FILENAME: { key: security.caFilename, from: tls.clientCertificates{{ if $mutual }}, value: /etc/polymq/tls/ca.crt{{ end }} }
SECURITY_CLIENT_CERT: { key: security.clientCert, from: tls.clientCertificates{{ if $mutual }}, value: {{ .clientCertificates }}{{ end }} }
{{- else if .allowPlain }}
SECURITY_ALLOW_PLAIN: { key: security.allowPlain, from: tls.allowPlain, value: true }
{{- end }}
{{- end }}
{{- if include "polymq.isSecured" . }}
AUTHENTICATION_ENABLE: { key: authentication.enable, from: secure.enabled, value: true }
{{- end }}
{{- end }}

{{/* The text of the configuration file. A secured broker's file also declares the chart's two users. */}}
{{- define "polymq.config" -}}
{{- $text := ternary .Values.config (toYaml .Values.config) (kindIs "string" .Values.config) -}}
{{- if and (include "polymq.isSecured" .) (not .Values.existingConfigSecret) -}}
  {{- $config := ternary (fromYaml $text) dict (not (empty .Values.config)) -}}
  {{- with $config.Error }}{{ fail (print "config is not valid YAML: " .) }}{{ end -}}
  {{- if (.Values.settings).AUTHENTICATION_USERS -}}
    {{- fail "settings.AUTHENTICATION_USERS would replace the administrator of secure.enabled. Declare your users in config.authentication.users instead." -}}
  {{- end -}}
  {{- $admin := dict "name" "admin" "admin" true "password" "${ADMIN_PASSWORD}" -}}
  {{- $prometheus := dict "name" "prometheus" "read" (list "polymq.metrics") "password" "${METRICS_PASSWORD}" -}}
  {{- $users := concat (list $admin $prometheus) (($config.authentication).users | default list) -}}
  {{- include "polymq.merge" (list $config (dict "authentication" (dict "users" nil))) -}}
  {{- include "polymq.merge" (list $config (dict "authentication" (dict "users" $users))) -}}
  {{- toYaml $config -}}
{{- else if .Values.config -}}
  {{- $text -}}
{{- end -}}
{{- end }}
