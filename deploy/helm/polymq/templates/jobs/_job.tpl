{{/* The fields that the container of every job has. */}}
{{- define "polymq.jobContainer" -}}
name: polymq
image: {{ include "polymq.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources:
  requests: { cpu: 50m, memory: 128Mi }
  {{- with .Values.resources.limits }}
  limits:
    {{- toYaml . | nindent 4 }}
  {{- end }}
securityContext:
  {{- toYaml .Values.securityContext | nindent 2 }}
{{- end }}

{{/* The template of a pod that runs a shell script, in which `polymq` reaches the broker as its administrator. Takes (list ROOT SCRIPT CLAIM). */}}
{{- define "polymq.clientPod" -}}
{{- include "polymq.withOverrides" (list (include "polymq.ownClientPod" .) ((first .).Values.jobs).podOverrides) -}}
{{- end }}

{{- define "polymq.ownClientPod" -}}
{{- $script := index . 1 -}}
{{- $claim := index . 2 -}}
{{- with first . -}}
{{- $tls := include "polymq.tls" . | fromYaml -}}
{{- $authority := and $tls.isRequired (include "polymq.authorityFile" .) -}}
{{- /* The broker's own certificate stands in for a client's. Otherwise a job does not get the broker's key. */ -}}
{{- $presentsCertificate := and $tls.secret $tls.needsClientCertificate -}}
metadata:
  labels:
    {{- include "polymq.selectorLabelsOf" (list . "job") | nindent 4 }}
spec:
  {{- include "polymq.sharedPodFields" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - {{ include "polymq.jobContainer" . | indent 6 | trim }}
      command: [sh, -ec, {{ replace "$" "$$" $script | toJson }}]
      env:
        - { name: POLYMQ_API, value: '{{ ternary "https" "http" $tls.isRequired }}://{{ include "polymq.host" . }}:{{ .Values.listeners.api.port }}' }
        {{- with $authority }}
        - { name: POLYMQ_CA, value: {{ . }} }
        {{- end }}
        {{- if $presentsCertificate }}
        - { name: POLYMQ_CERT, value: /etc/polymq/tls/tls.crt }
        - { name: POLYMQ_KEY, value: /etc/polymq/tls/tls.key }
        {{- end }}
        {{- if .Values.jobs.tokenSecret }}
        - { name: POLYMQ_TOKEN, valueFrom: { secretKeyRef: { name: {{ quote .Values.jobs.tokenSecret }}, key: token } } }
        {{- else if include "polymq.isSecured" . }}
        {{- include "polymq.adminEnv" . | nindent 8 }}
        {{- end }}
      volumeMounts:
        {{- if or $authority $presentsCertificate }}
        - { name: tls, mountPath: /etc/polymq/tls, readOnly: true }
        {{- end }}
        {{- if $claim }}
        - { name: backups, mountPath: /backups }
        {{- end }}
  volumes:
    {{- if or $authority $presentsCertificate }}
    - { name: tls, secret: { secretName: {{ quote $tls.secret }}{{ if not $presentsCertificate }}, items: [{ key: ca.crt, path: ca.crt }]{{ end }} } }
    {{- end }}
    {{- if $claim }}
    - { name: backups, persistentVolumeClaim: { claimName: {{ quote $claim }} } }
    {{- end }}
{{- end -}}
{{- end }}

{{/* Not empty while the release imports a backup. The broker has no pod meanwhile, because it would begin an empty store. */}}
{{- define "polymq.isRestoring" -}}
{{- if .Values.restore.claim }}true{{ end -}}
{{- end }}

{{/* Marks the broker's StatefulSet or Deployment, so that the next upgrade checks the import. */}}
{{- define "polymq.restoreAnnotation" -}}
{{- if include "polymq.isRestoring" . }}annotations: { polymq.io/restoring: 'true' }{{ end -}}
{{- end }}
