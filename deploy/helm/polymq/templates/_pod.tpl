{{/* The pod template of both modes. */}}
{{- define "polymq.pod" -}}
{{- $cluster := eq .Values.mode "cluster" -}}
{{- $natsSecret := ternary .Values.cluster.nats.credentialsSecret "" $cluster -}}
{{- if and .Values.config .Values.existingConfigSecret -}}
{{- fail "Set either config or existingConfigSecret, not both: the broker reads one configuration file." -}}
{{- end -}}
metadata:
  labels:
    {{- merge (include "polymq.labels" . | fromYaml) .Values.podLabels | toYaml | nindent 4 }}
  annotations:
    {{- /* The broker reads its configuration file at start, so a change has to restart the pod. */}}
    checksum/config: {{ include "polymq.config" . | sha256sum | quote }}
    {{- with .Values.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- /* Service links add variables such as API_PORT=tcp://10.0.0.1:80 for a Service named "api", which would be read as settings. */}}
  enableServiceLinks: false
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
  securityContext:
    {{- toYaml .Values.podSecurityContext | nindent 4 }}
  {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "affinity" }}
  {{- with get $.Values $field }}
  {{ $field }}:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  {{- if and $cluster (not .Values.affinity) }}
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels:
                {{- include "polymq.selectorLabels" . | nindent 16 }}
  {{- end }}
  containers:
    - name: polymq
      image: {{ include "polymq.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [serve]
      env:
        {{- include "polymq.env" . | nindent 8 }}
      {{- with .Values.existingSecrets }}
      envFrom:
        {{- range . }}
        - secretRef: { name: {{ quote . }} }
        {{- end }}
      {{- end }}
      ports:
        {{- range $name, $port := include "polymq.ports" . | fromYaml }}
        - { name: {{ $name }}, containerPort: {{ $port }} }
        {{- end }}
      {{- $https := include "polymq.requiresTls" . }}
      {{- range $kind, $probe := .Values.probes }}
      {{ $kind }}Probe:
        {{- if and $https (eq $.Values.tls.clientCertificates "required") }}
        tcpSocket: { port: api }
        {{- else }}
        httpGet: { path: {{ quote $probe.path }}, port: api, scheme: {{ if $https }}HTTPS{{ else }}HTTP{{ end }} }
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
        - { name: data, mountPath: /data }
        {{- if or .Values.config .Values.existingConfigSecret }}
        - { name: config, mountPath: /etc/polymq/config, readOnly: true }
        {{- end }}
        {{- if .Values.tls.existingSecret }}
        - { name: tls, mountPath: /etc/polymq/tls, readOnly: true }
        {{- end }}
        {{- if $natsSecret }}
        - { name: nats, mountPath: /etc/polymq/nats, readOnly: true }
        {{- end }}
        {{- range $index, $mount := .Values.secretMounts }}
        - { name: secret-{{ $index }}, mountPath: {{ quote $mount.mountPath }}, readOnly: true }
        {{- end }}
  {{- $volumes := list }}
  {{- if $cluster }}
  {{- /* A cluster node stores nothing locally. This volume only stands in for the one that the image declares. */}}
  {{- $volumes = append $volumes (dict "name" "data" "emptyDir" (dict)) }}
  {{- else if .Values.persistence.existingClaim }}
  {{- $volumes = append $volumes (dict "name" "data" "persistentVolumeClaim" (dict "claimName" .Values.persistence.existingClaim)) }}
  {{- end }}
  {{- if .Values.config }}
  {{- $volumes = append $volumes (dict "name" "config" "configMap" (dict "name" (include "polymq.fullname" .))) }}
  {{- end }}
  {{- $secrets := dict "config" .Values.existingConfigSecret "tls" .Values.tls.existingSecret "nats" $natsSecret }}
  {{- range $index, $mount := .Values.secretMounts }}
  {{- $_ := set $secrets (printf "secret-%d" $index) $mount.secretName }}
  {{- end }}
  {{- range $name, $secret := $secrets }}
  {{- if $secret }}
  {{- $volumes = append $volumes (dict "name" $name "secret" (dict "secretName" $secret)) }}
  {{- end }}
  {{- end }}
  {{- with $volumes }}
  volumes:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{- define "polymq.image" -}}
{{- $repository := required "Set image.repository. No Polymq image is published: build the Dockerfile and push the image to your own registry." .Values.image.repository -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
{{- printf "%s:%s" $repository (ternary $tag (toJson $tag) (kindIs "string" $tag)) -}}
{{- end }}
