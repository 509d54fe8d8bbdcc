{{/* The pod template of both modes. */}}
{{- define "polymq.pod" -}}
{{- $pod := include "polymq.withOverrides" (list (include "polymq.ownPod" .) .Values.podOverrides) | fromYaml -}}
{{- /* This comes last, because a broker whose overridden arguments lacked the file would remove what it has declared. */ -}}
{{- if include "polymq.declarationsFile" . -}}
  {{- $broker := first $pod.spec.containers -}}
  {{- $_ := set $broker "args" (append ($broker.args | default (list "serve")) "--config=/etc/polymq/declarations/polymq.yaml") -}}
{{- end -}}
{{- toYaml $pod -}}
{{- end }}

{{- define "polymq.ownPod" -}}
{{- $tls := include "polymq.tls" . | fromYaml -}}
{{- $hasConfig := include "polymq.settingsFile" . -}}
{{- $hasDeclarations := include "polymq.declarationsFile" . -}}
{{- $trustsOwnNats := and (include "polymq.runsNats" .) (include "polymq.isSecured" .) -}}
{{- $cluster := eq .Values.mode "cluster" -}}
{{- $natsSecret := ternary .Values.cluster.nats.credentialsSecret "" $cluster -}}
{{- if and .Values.config .Values.existingConfigSecret -}}
{{- fail "Set either config or existingConfigSecret, not both: the broker reads one configuration file." -}}
{{- end -}}
metadata:
  labels:
    {{- merge (include "polymq.labels" . | fromYaml) .Values.podLabels | toYaml | nindent 4 }}
  {{- with .Values.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- include "polymq.sharedPodFields" . | nindent 2 }}
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
  {{- with .Values.affinity }}
  affinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if and $cluster (not .Values.affinity) }}
  affinity:
    {{- include "polymq.selectorLabels" . | include "polymq.apart" | nindent 4 }}
  {{- end }}
  containers:
    - name: polymq
      image: {{ include "polymq.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [serve]
      env:
        {{- include "polymq.env" . | nindent 8 }}
      {{- if or .Values.existingConfigMaps .Values.existingSecrets }}
      envFrom:
        - configMapRef: { name: {{ include "polymq.fullname" . }}-listeners }
        {{- range .Values.existingConfigMaps }}
        - configMapRef: { name: {{ quote . }} }
        {{- end }}
        {{- range .Values.existingSecrets }}
        - secretRef: { name: {{ quote . }} }
        {{- end }}
      {{- end }}
      ports:
        {{- range $name, $port := include "polymq.containerPorts" . | fromYaml }}
        - { name: {{ $name }}, containerPort: {{ $port }} }
        {{- end }}
      {{- range $kind, $probe := .Values.probes }}
      {{ $kind }}Probe:
        {{- if $tls.needsClientCertificate }}
        tcpSocket: { port: api }
        {{- else }}
        httpGet: { path: {{ quote $probe.path }}, port: api, scheme: {{ if $tls.isRequired }}HTTPS{{ else }}HTTP{{ end }} }
        {{- end }}
        {{- with omit $probe "path" }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
      {{- if $cluster }}
      lifecycle:
        {{- /* Keeps serving until the Service has stopped sending new connections to this pod. */}}
        preStop:
          exec: { command: [sleep, '5'] }
      {{- end }}
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      securityContext:
        {{- toYaml .Values.securityContext | nindent 8 }}
      volumeMounts:
        {{- if not $cluster }}
        - { name: data, mountPath: /data }
        {{- end }}
        {{- if or $hasConfig .Values.existingConfigSecret }}
        - { name: config, mountPath: /etc/polymq/config, readOnly: true }
        {{- end }}
        {{- if $hasDeclarations }}
        - { name: declarations, mountPath: /etc/polymq/declarations, readOnly: true }
        {{- end }}
        {{- if $tls.secret }}
        - { name: tls, mountPath: /etc/polymq/tls, readOnly: true }
        {{- end }}
        {{- if $natsSecret }}
        - { name: nats, mountPath: /etc/polymq/nats, readOnly: true }
        {{- end }}
        {{- if $trustsOwnNats }}
        - { name: nats-tls, mountPath: /etc/polymq/nats-tls, readOnly: true }
        {{- end }}
        {{- range $index, $mount := .Values.secretMounts }}
        - { name: secret-{{ $index }}, mountPath: {{ quote $mount.mountPath }}, readOnly: true }
        {{- end }}
  volumes:
    {{- if and (not $cluster) .Values.persistence.existingClaim }}
    - { name: data, persistentVolumeClaim: { claimName: {{ quote .Values.persistence.existingClaim }} } }
    {{- end }}
    {{- if $hasConfig }}
    - { name: config, configMap: { name: {{ include "polymq.configName" . }} } }
    {{- end }}
    {{- if $hasDeclarations }}
    - { name: declarations, configMap: { name: {{ include "polymq.fullname" . }}-declarations } }
    {{- end }}
    {{- range $name, $secret := dict "config" .Values.existingConfigSecret "tls" $tls.secret "nats" $natsSecret }}
    {{- if $secret }}
    - { name: {{ $name }}, secret: { secretName: {{ quote $secret }} } }
    {{- end }}
    {{- end }}
    {{- if $trustsOwnNats }}
    - { name: nats-tls, secret: { secretName: {{ include "polymq.natsName" . }}, items: [{ key: ca.crt, path: ca.crt }] } }
    {{- end }}
    {{- range $index, $mount := .Values.secretMounts }}
    - { name: secret-{{ $index }}, secret: { secretName: {{ quote $mount.secretName }} } }
    {{- end }}
{{- end }}

{{/* An affinity that prefers a different Kubernetes node for each pod with the given labels. */}}
{{- define "polymq.apart" -}}
podAntiAffinity:
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      podAffinityTerm:
        topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels:
            {{- . | nindent 12 }}
{{- end }}

{{/*
The fields that the pods of the broker, of NATS and of the jobs share. Service links are off, because they add variables such as
API_PORT=tcp://10.0.0.1:80 for a Service named "api", which would be read as settings.
*/}}
{{- define "polymq.sharedPodFields" -}}
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $field }}
{{ $field }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "polymq.image" -}}
{{- $repository := required "Set image.repository. No Polymq image is published: build the Dockerfile and push the image to your own registry." .Values.image.repository -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
{{- printf "%s:%s" $repository (ternary $tag (toJson $tag) (kindIs "string" $tag)) -}}
{{- end }}
