{{- /* The Secrets of `secure.enabled`. Each keeps what the installed one has, and outlives the release as the volumes do. */}}
{{- if and (include "polymq.isSecured" .) (ne (toString .Values.secure.generateSecrets) "false") }}
{{- $authorityDays := 3650 }}
{{- $certificateDays := 820 }}
{{- $renewalDays := 180 }}
{{- $secrets := dict }}
{{- $installed := dict }}
{{- range list "admin" "metrics" "nats" "ca" "tls" }}
  {{- $_ := set $installed . (lookup "v1" "Secret" $.Release.Namespace (include "polymq.nameOf" (list $ .))) }}
{{- end }}

{{- range $part, $user := dict "admin" "admin" "metrics" "prometheus" }}
  {{- $new := dict "username" (b64enc $user) "password" (randAlphaNum 40 | b64enc) }}
  {{- $_ := set $secrets $part ((get $installed $part).data | default $new) }}
{{- end }}

{{- /* NATS has an authority of its own, which clients do not know, and so its certificate needs no renewal. */}}
{{- if include "polymq.runsNats" . }}
  {{- $data := $installed.nats.data }}
  {{- if not $data }}
    {{- $authority := genCA "Polymq NATS" $authorityDays }}
    {{- $host := printf "*.%s.%s.svc" (include "polymq.natsName" .) .Release.Namespace }}
    {{- $certificate := genSignedCert "nats" nil (list $host) $authorityDays $authority }}
    {{- $data = dict "ca.crt" (b64enc $authority.Cert) "tls.crt" (b64enc $certificate.Cert) "tls.key" (b64enc $certificate.Key) }}
    {{- range list "password" "route-password" }}{{ $_ := set $data . (randAlphaNum 40 | b64enc) }}{{ end }}
  {{- end }}
  {{- $_ := set $secrets "nats" $data }}
{{- end }}

{{- $tlsAnnotations := dict }}
{{- if and (not .Values.tls.existingSecret) (include "polymq.tls" . | fromYaml).secret }}
  {{- $authority := "" }}
  {{- with $installed.ca.data }}
    {{- $authority = buildCustomCert (get . "tls.crt") (get . "tls.key") }}
  {{- else }}
    {{- with $installed.tls }}
      {{- $advice := "Put it back, or set tls.existingSecret=%s. For a new authority, which every client must then trust, delete that Secret too." }}
      {{- fail (printf (print "The Secret %s with the authority of the broker's certificate is missing. " $advice) (include "polymq.nameOf" (list $ "ca")) .metadata.name) }}
    {{- end }}
    {{- /* With the same name as the Service, in any case, the broker's certificate would look self-signed. */}}
    {{- $authority = genCA "Polymq authority" $authorityDays }}
  {{- end }}
  {{- $_ := set $secrets "ca" (dict "tls.crt" (b64enc $authority.Cert) "tls.key" (b64enc $authority.Key)) }}

  {{- $name := include "polymq.fullname" . }}
  {{- $host := include "polymq.host" . }}
  {{- $hosts := list $host $name (print $name "." .Release.Namespace) (print $host ".cluster.local") "localhost" "127.0.0.1" "::1" }}
  {{- $hosts = concat $hosts (.Values.secure.hosts | default list) (list .Values.listeners.kafka.advertisedHost (.Values.expose.kafka).host) | compact | uniq }}
  {{- $old := ($installed.tls.metadata).annotations | default dict }}
  {{- $data := $installed.tls.data }}
  {{- $renewAt := get $old "polymq.io/renew-at" | int64 }}
  {{- $isCurrent := and $data (eq (get $old "polymq.io/hosts") (join "," $hosts)) (lt (now | unixEpoch | int64) $renewAt) }}
  {{- if not $isCurrent }}
    {{- $addresses := list }}
    {{- $names := list }}
    {{- range $hosts }}
      {{- if regexMatch `^[0-9.]+$|:` . }}{{ $addresses = append $addresses . }}{{ else }}{{ $names = append $names . }}{{ end }}
    {{- end }}
    {{- $certificate := genSignedCert $name $addresses $names $certificateDays $authority }}
    {{- $data = dict "ca.crt" (b64enc $authority.Cert) "tls.crt" (b64enc $certificate.Cert) "tls.key" (b64enc $certificate.Key) }}
    {{- $renewAt = add (now | unixEpoch | int64) (mul 86400 (sub $certificateDays $renewalDays)) }}
  {{- end }}
  {{- $tlsAnnotations = dict "polymq.io/hosts" (join "," $hosts) "polymq.io/renew-at" (toString $renewAt) }}
  {{- $_ := set $secrets "tls" $data }}
{{- end }}

{{- range $part, $data := $secrets }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "polymq.metadata" (list $ (include "polymq.nameOf" (list $ $part))) | nindent 2 }}
  annotations:
    {{- include "polymq.kept" $ | nindent 4 }}
    {{- if eq $part "tls" }}
    {{- toYaml $tlsAnnotations | nindent 4 }}
    {{- end }}
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
