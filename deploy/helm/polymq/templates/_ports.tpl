{{/* The ports of the broker's Service, as a YAML map from name to number. */}}
{{- define "polymq.ports" -}}
{{- $tls := include "polymq.tls" . | fromYaml -}}
{{- with .Values.listeners -}}
api: {{ .api.port }}
{{- if .aws.enabled }}
aws: {{ .aws.port }}
{{- end }}
{{- if .pubsub.enabled }}
pubsub: {{ .pubsub.port }}
{{- end }}
{{- /* Service Bus clients also use AMQP's ports. */}}
{{- $amqpPorts := or .amqp.enabled .serviceBus.enabled }}
{{- if and $amqpPorts (not $tls.isRequired) }}
amqp: {{ .amqp.port }}
{{- end }}
{{- if and $amqpPorts $tls.isOn }}
amqps: {{ .amqp.tlsPort }}
{{- end }}
{{- if and .amqp.enabled .amqpManagement.enabled }}
amqp-management: {{ .amqpManagement.port }}
{{- end }}
{{- if and .amqp.enabled .amqpWebSocket.enabled }}
amqp-websocket: {{ .amqpWebSocket.port }}
{{- end }}
{{- if and .amqp.enabled .stomp.enabled }}
{{- if not $tls.isRequired }}
stomp: {{ .stomp.port }}
{{- end }}
{{- if $tls.isOn }}
stomp-tls: {{ .stomp.tlsPort }}
{{- end }}
{{- if .stompWebSocket.enabled }}
stomp-websocket: {{ .stompWebSocket.port }}
{{- end }}
{{- end }}
{{- with .kafka }}
{{- if and .enabled (not $tls.isRequired) }}
kafka: {{ .port }}
{{- end }}
{{- if and .enabled $tls.isOn }}
kafka-tls: {{ .tlsPort }}
{{- end }}
{{- end }}
{{- if and .kafka.enabled .schemaRegistry.enabled }}
schema-registry: {{ .schemaRegistry.port }}
{{- end }}
{{- if .serviceBus.enabled }}
service-bus: {{ .serviceBus.port }}
{{- end }}
{{- if .mqtt.enabled }}
{{- if not $tls.isRequired }}
mqtt: {{ .mqtt.port }}
{{- end }}
{{- if $tls.isOn }}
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

{{/* The ports of each Service in `expose`, as YAML: by listener, a map from a port's name to its number. */}}
{{- define "polymq.exposedPorts" -}}
{{- $open := include "polymq.ports" . | fromYaml -}}
{{- $several := dict "amqp" (list "amqp" "amqps") "stomp" (list "stomp" "stomp-tls") "mqtt" (list "mqtt" "mqtts" "mqtt-ws") "kafka" (list "kafka" "kafka-tls") -}}
{{- $exposed := dict -}}
{{- range $listener, $service := .Values.expose -}}
  {{- if kindIs "map" $service -}}
    {{- $ports := dict -}}
    {{- range get $several $listener | default (list (kebabcase (replace "WebSocket" "Websocket" $listener))) -}}
      {{- if hasKey $open . }}{{ $_ := set $ports . (get $open .) }}{{ end -}}
    {{- end -}}
    {{- if not $ports -}}
      {{- fail (printf "expose.%s has no open port. Set listeners.%s.enabled, and enable the listeners that it needs." $listener $listener) -}}
    {{- end -}}
    {{- /* Kafka tells a client where to connect, so clients from outside need a port of their own. */ -}}
    {{- if eq $listener "kafka" }}{{ $ports = dict "kafka" ($service.port | default 9094) }}{{ end -}}
    {{- range $name, $_ := $service.nodePorts -}}
      {{- if not (hasKey $ports $name) -}}
        {{- fail (printf "expose.%s.nodePorts names %s, but the open ports are: %s." $listener $name (keys $ports | sortAlpha | join ", ")) -}}
      {{- end -}}
    {{- end -}}
    {{- $_ := set $exposed $listener $ports -}}
  {{- end -}}
{{- end -}}
{{- toYaml $exposed -}}
{{- end }}

{{/* Every port that the broker opens, as a YAML map from name to number. */}}
{{- define "polymq.containerPorts" -}}
{{ include "polymq.ports" . }}
{{- with (include "polymq.exposedPorts" . | fromYaml).kafka }}
kafka-outside: {{ .kafka }}
{{- end }}
{{- end }}

{{/* The host and the port that Kafka's clients from outside are told, as YAML. */}}
{{- define "polymq.kafkaOutside" -}}
{{- with .Values.expose.kafka -}}
host: {{ required "Set expose.kafka.host to the name or address by which clients outside Kubernetes reach the Service." .host | quote }}
{{- if eq .type "NodePort" }}
port: {{ required "Set expose.kafka.nodePorts.kafka, because Kafka's clients must be told the node port." (.nodePorts).kafka }}
{{- else }}
port: {{ (include "polymq.exposedPorts" $ | fromYaml).kafka.kafka }}
{{- end }}
{{- end -}}
{{- end }}

{{/* Kafka's listeners as JSON, for a broker that has clients inside and outside Kubernetes. */}}
{{- define "polymq.kafkaListeners" -}}
{{- $ports := include "polymq.containerPorts" . | fromYaml -}}
{{- $outside := include "polymq.kafkaOutside" . | fromYaml -}}
{{- $listeners := list -}}
{{- with $ports.kafka }}{{ $listeners = append $listeners (dict "name" "inside" "port" .) }}{{ end -}}
{{- with get $ports "kafka-tls" }}{{ $listeners = append $listeners (dict "name" "inside-tls" "port" . "tls" true) }}{{ end -}}
{{- $own := dict "name" "outside" "port" (get $ports "kafka-outside") "tls" (hasKey $ports "kafka-tls") "advertisedHost" $outside.host "advertisedPort" $outside.port -}}
{{- append $listeners $own | toJson -}}
{{- end }}
