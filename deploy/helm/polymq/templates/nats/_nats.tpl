{{/* Not empty when the chart runs the cluster's NATS servers. */}}
{{- define "polymq.runsNats" -}}
{{- if and (eq .Values.mode "cluster") (not .Values.cluster.nats.url) -}}
  {{- if .Values.cluster.nats.credentialsSecret -}}
    {{- fail "Set cluster.nats.url to your own NATS servers, or remove cluster.nats.credentialsSecret." -}}
  {{- end -}}
true
{{- end -}}
{{- end }}

{{- define "polymq.natsName" -}}
{{ include "polymq.nameOf" (list . "nats") }}
{{- end }}

{{/* The host names of the three servers, as a YAML list. */}}
{{- define "polymq.natsHosts" -}}
{{- $name := include "polymq.natsName" . -}}
{{- range until 3 }}
- {{ $name }}-{{ . }}.{{ $name }}.{{ $.Release.Namespace }}.svc
{{- end }}
{{- end }}

{{- define "polymq.natsUrl" -}}
{{- $urls := list -}}
{{- range include "polymq.natsHosts" . | fromYamlArray }}{{ $urls = append $urls (print . ":4222") }}{{ end -}}
{{- join "," $urls -}}
{{- end }}

{{/* What a server may store: four fifths of its volume, which never shrinks. It needs the rest while it compacts, and for its Raft logs. */}}
{{- define "polymq.natsBytes" -}}
{{- $size := include "polymq.bytes" .Values.cluster.nats.persistence.size | int64 -}}
{{- $installed := "" -}}
{{- if .Release.IsUpgrade -}}
  {{- $installed = ((lookup "v1" "ConfigMap" .Release.Namespace (include "polymq.nameOf" (list . "nats-limits"))).data).SERVER_BYTES -}}
{{- end -}}
{{- max (div (mul 4 $size) 5) (int64 $installed) -}}
{{- end }}

{{- define "polymq.natsConfig" -}}
{{- tpl (.Files.Get "gen/nats.conf") (dict "isSecured" (include "polymq.isSecured" .) "Template" .Template) -}}
{{- end }}

{{- define "polymq.natsPod" -}}
{{- $name := include "polymq.natsName" . -}}
{{- $isSecured := include "polymq.isSecured" . -}}
{{- $labels := include "polymq.selectorLabelsOf" (list . "nats") -}}
{{- $routes := list -}}
{{- range include "polymq.natsHosts" . | fromYamlArray }}{{ $routes = append $routes (printf "nats-route://route:$(PLAIN_ROUTE_PASSWORD)@%s:6222" .) }}{{ end -}}
{{- /* Nothing here depends on the chart's version, so an upgrade of Polymq alone restarts no NATS server. */ -}}
metadata:
  labels:
    {{- $labels | nindent 4 }}
  annotations:
    checksum/config: {{ include "polymq.natsConfig" . | sha256sum | quote }}
    polymq.io/storage-bytes: {{ include "polymq.natsBytes" . | quote }}
spec:
  {{- include "polymq.sharedPodFields" . | nindent 2 }}
  terminationGracePeriodSeconds: 60
  affinity:
    {{- include "polymq.apart" $labels | nindent 4 }}
  containers:
    - name: nats
      image: {{ quote .Values.cluster.nats.image }}
      args: [--config, /etc/nats-config/nats.conf]
      envFrom:
        - configMapRef: { name: {{ include "polymq.nameOf" (list . "nats-limits") }} }
      env:
        - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        {{- if $isSecured }}
        - { name: PLAIN_NATS_PASSWORD, valueFrom: { secretKeyRef: { name: {{ $name }}, key: password } } }
        - { name: PLAIN_ROUTE_PASSWORD, valueFrom: { secretKeyRef: { name: {{ $name }}, key: route-password } } }
        {{- else }}
        - { name: PLAIN_NATS_PASSWORD, value: polymq }
        - { name: PLAIN_ROUTE_PASSWORD, value: route }
        {{- end }}
        {{- /* NATS parses a variable's value as a part of its configuration, so texts need quotes. */}}
        - { name: NATS_PASSWORD, value: '"$(PLAIN_NATS_PASSWORD)"' }
        - { name: ROUTE_PASSWORD, value: '"$(PLAIN_ROUTE_PASSWORD)"' }
        - { name: ROUTES, value: {{ toJson $routes | squote }} }
        - { name: CLIENT_ADDRESS, value: '"$(POD_NAME).{{ $name }}.{{ .Release.Namespace }}.svc:4222"' }
        - { name: ROUTE_ADDRESS, value: '"$(POD_NAME).{{ $name }}.{{ .Release.Namespace }}.svc:6222"' }
        - { name: GOGC, value: '25' }
      ports:
        - { name: client, containerPort: 4222 }
        - { name: route, containerPort: 6222 }
        - { name: monitor, containerPort: 8222 }
      {{- /* Only this path waits until the server's streams are current, so a rollout stops the next server only then. It allows an hour. */}}
      startupProbe: { httpGet: { path: /healthz, port: monitor }, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 1800 }
      readinessProbe: { httpGet: { path: '/healthz?js-server-only=true', port: monitor }, periodSeconds: 5, timeoutSeconds: 5 }
      livenessProbe: { httpGet: { path: '/healthz?js-enabled-only=true', port: monitor }, periodSeconds: 30, timeoutSeconds: 5 }
      lifecycle:
        {{- /* In lame duck mode, the server hands over what it leads before it closes its connections. */}}
        preStop: { exec: { command: [nats-server, --signal, ldm=1] } }
      resources:
        {{- toYaml .Values.cluster.nats.resources | nindent 8 }}
      securityContext:
        {{- toYaml .Values.securityContext | nindent 8 }}
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: config, mountPath: /etc/nats-config, readOnly: true }
        {{- if $isSecured }}
        - { name: tls, mountPath: /etc/nats-tls, readOnly: true }
        {{- end }}
  volumes:
    - { name: config, configMap: { name: {{ $name }} } }
    {{- if $isSecured }}
    - { name: tls, secret: { secretName: {{ $name }} } }
    {{- end }}
{{- end }}
