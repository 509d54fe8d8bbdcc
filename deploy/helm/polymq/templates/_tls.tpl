{{/* Not empty when the chart turns on TLS and logins. */}}
{{- define "polymq.isSecured" -}}
{{- if ne (toString (.Values.secure).enabled) "false" }}true{{ end -}}
{{- end }}

{{/* Refuses to secure an installed release by default, because that would lock its clients out. */}}
{{- define "polymq.requireSecureChoice" -}}
{{- $workload := include "polymq.installedWorkload" . | fromYaml -}}
{{- if and $workload (not (kindIs "bool" (.Values.secure).enabled)) -}}
  {{- $adminSecret := include "polymq.nameOf" (list . "admin") -}}
  {{- $isSecured := false -}}
  {{- range $workload.spec.template.spec.containers -}}
    {{- range .env }}{{ if eq (toString ((.valueFrom).secretKeyRef).name) $adminSecret }}{{ $isSecured = true }}{{ end }}{{ end -}}
  {{- end -}}
  {{- if not $isSecured -}}
    {{- fail (print "This release was installed without secure.enabled, which is now the default. Set secure.enabled=true for TLS and a login on every port, "
      "which its clients then need (see docs/kubernetes.md#secure). Or set secure.enabled=false to leave it as it is.") -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/*
Not empty when the chart sets AUTHENTICATION_ENABLE=false, without which a broker that has no logins does not start in a pod.
The broker refuses that value beside logins, so the chart leaves it out if the user's configuration has any, or cannot be read.
*/}}
{{- define "polymq.isOpen" -}}
{{- $variables := merge (deepCopy (.Values.settings | default dict)) (include "polymq.existingVariables" . | fromYaml) -}}
{{- $config := include "polymq.config" . | default (include "polymq.existingConfig" .) | fromYaml -}}
{{- $inFiles := include "polymq.keysInFile" . | fromYaml -}}
{{- $decides := or $variables.AUTHENTICATION_CONFIG (and .Values.existingConfigSecret (not (include "polymq.existingConfig" .))) -}}
{{- range $name, $key := .Files.Get "gen/logins.yaml" | fromYaml -}}
  {{- /* A key that is written with dots has no nested value to look at. */ -}}
  {{- $isDotted := and (hasKey $inFiles $key) (not (hasKey ($config.authentication | default dict) (index (splitList "." $key) 1))) -}}
  {{- $given := list (toString (get $variables $name)) (include "polymq.valueAt" (list $config $key)) -}}
  {{- if or $isDotted (without $given "" "[]" "<nil>") }}{{ $decides = true }}{{ end -}}
{{- end -}}
{{- if not (or $decides (include "polymq.isSecured" .)) }}true{{ end -}}
{{- end }}

{{/*
How the broker uses TLS, as YAML. `secret` holds its certificate, unless variables bring one, as those of KubeMQ's operator do.
*/}}
{{- define "polymq.tls" -}}
{{- $tls := .Values.tls -}}
{{- $given := merge (deepCopy (.Values.settings | default dict)) (include "polymq.existingVariables" . | fromYaml) -}}
{{- $fromVariables := and (not $tls.existingSecret) (or $tls.fromVariables $given.SECURITY_CERT_DATA $given.SECURITY_CERT_FILENAME) -}}
{{- $secret := $tls.existingSecret -}}
{{- if and (include "polymq.isSecured" .) (not (or $secret $fromVariables)) -}}
  {{- $secret = include "polymq.nameOf" (list . "tls") -}}
{{- end -}}
{{- $isOn := not (empty (or $secret $fromVariables)) -}}
{{- $allowsPlain := $tls.allowPlain -}}
{{- $clientCertificates := $tls.clientCertificates -}}
{{- if $fromVariables -}}
  {{- $allowsPlain = or $allowsPlain (has (lower (toString $given.SECURITY_ALLOW_PLAIN)) (list "true" "1" "yes" "on")) -}}
  {{- if and (eq $clientCertificates "none") (or $given.SECURITY_CA_DATA $given.SECURITY_CA_FILENAME) -}}
    {{- $clientCertificates = $given.SECURITY_CLIENT_CERT | default "required" -}}
  {{- end -}}
{{- end -}}
{{- if and (ne $clientCertificates "none") (not $isOn) -}}
  {{- fail "tls.clientCertificates needs TLS. Set tls.existingSecret to a Secret with tls.crt, tls.key and ca.crt." -}}
{{- end -}}
isOn: {{ $isOn }}
isRequired: {{ and $isOn (not $allowsPlain) }}
needsClientCertificate: {{ and $isOn (not $allowsPlain) (eq $clientCertificates "required") }}
secret: {{ $secret | default "" | quote }}
{{- end }}

{{/* Not empty when the API port refuses plain HTTP. */}}
{{- define "polymq.requiresTls" -}}
{{- if (include "polymq.tls" . | fromYaml).isRequired }}true{{ end -}}
{{- end }}

{{/* The file with the authority of the broker's certificate, in a pod that mounts its Secret. A public authority has none. */}}
{{- define "polymq.authorityFile" -}}
{{- with (include "polymq.tls" . | fromYaml).secret -}}
  {{- $data := (lookup "v1" "Secret" $.Release.Namespace .).data -}}
  {{- if or (not $data) (hasKey $data "ca.crt") }}/etc/polymq/tls/ca.crt{{ end -}}
{{- end -}}
{{- end }}

{{/* The variables with which the `polymq` command logs in as the chart's administrator. */}}
{{- define "polymq.adminEnv" -}}
- name: ADMIN_PASSWORD
  valueFrom: { secretKeyRef: { name: {{ include "polymq.nameOf" (list . "admin") }}, key: password } }
- { name: POLYMQ_TOKEN, value: 'admin~$(ADMIN_PASSWORD)' }
{{- end }}
