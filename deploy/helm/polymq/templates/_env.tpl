{{/*
The container's environment. A setting that contradicts the chart is refused, because the chart would silently override it.
A listener is turned on only where neither the configuration file nor another variable decides.
*/}}
{{- define "polymq.env" -}}
{{- include "polymq.requireSecureChoice" . -}}
{{- $env := dict -}}
{{- range $name, $value := .Values.settings -}}
  {{- /* JSON keeps large numbers out of scientific notation, and is how a variable holds a list of declarations. */ -}}
  {{- if not (kindIs "invalid" $value) -}}
    {{- $_ := set $env $name (ternary $value (toJson $value) (kindIs "string" $value)) -}}
  {{- end -}}
{{- end -}}
{{- $config := include "polymq.config" . | fromYaml -}}
{{- $inFiles := include "polymq.keysInFile" . | fromYaml -}}
{{- $existingVariables := include "polymq.existingVariables" . | fromYaml -}}
{{- $hasOtherVariables := or .Values.existingSecrets .Values.existingConfigMaps -}}
{{- range $name, $setting := include "polymq.managedSettings" . | fromYaml -}}
  {{- $value := ternary (toString $setting.value) "" (hasKey $setting "value") -}}
  {{- $inFile := include "polymq.valueAt" (list $config $setting.key) -}}
  {{- range $place, $given := dict (print "settings." $name) (get $env $name) (print "config." $setting.key) $inFile -}}
    {{- if not (has (lower $given) (list "" (lower $value))) -}}
      {{- fail (printf "%s conflicts with a setting that the chart controls. Remove it and use the chart value %s instead." $place $setting.from) -}}
    {{- end -}}
  {{- end -}}
  {{- $yields := and (eq $value "true") (include "polymq.isSwitch" $setting) (or $hasOtherVariables (hasKey $inFiles $setting.key)) -}}
  {{- if and $value (not $yields) }}{{ $_ := set $env $name $value }}{{ end -}}
{{- end -}}
{{- /* The chart's defaults. A variable would override the configuration file and the Secrets' variables, so they are left out if those set them. */ -}}
{{- $defaults := dict -}}
{{- if include "polymq.isSecured" . }}{{ $defaults = .Files.Get "gen/secured.yaml" | fromYaml }}{{ end -}}
{{- if eq .Values.mode "cluster" -}}
  {{- $_ := set $defaults "NATS_INSTALLATION" (dict "key" "nats.installation" "value" (include "polymq.host" .)) -}}
{{- end -}}
{{- range $name, $setting := $defaults -}}
  {{- if not (or (hasKey $inFiles $setting.key) (hasKey $env $name) (hasKey $existingVariables $name)) }}{{ $_ := set $env $name (toString $setting.value) }}{{ end -}}
{{- end -}}
{{- if and (include "polymq.isOpen" .) (not $hasOtherVariables) }}{{ $_ := set $env "AUTHENTICATION_ENABLE" "false" }}{{ end -}}
{{- /* An existing cluster's partitions must not depend on whether the chart can read its Secrets. */ -}}
{{- $plansPartitions := include "polymq.plansPartitions" . -}}
{{- if and $plansPartitions (not (or .Values.existingConfigSecret .Values.existingSecrets .Values.existingConfigMaps)) -}}
  {{- $_ := set $env "NATS_PARTITIONS" "4" -}}
{{- end -}}
{{- if or (include "polymq.settingsFile" .) .Values.existingConfigSecret -}}
  {{- $_ := set $env "POLYMQ_CONFIG" "/etc/polymq/config/polymq.yaml" -}}
{{- end -}}
{{- /* Lets `kubectl exec … -- polymq` find the API on any port, and trust its certificate. */ -}}
{{- $requiresTls := include "polymq.requiresTls" . -}}
{{- if not (hasKey $env "POLYMQ_API") -}}
  {{- $_ := set $env "POLYMQ_API" (printf "%s://127.0.0.1:%d" (ternary "https" "http" (not (empty $requiresTls))) (int .Values.listeners.api.port)) -}}
{{- end -}}
{{- if and $requiresTls (not (or (hasKey $env "POLYMQ_CA") (hasKey $existingVariables "POLYMQ_CA"))) -}}
  {{- with include "polymq.authorityFile" . }}{{ $_ := set $env "POLYMQ_CA" . }}{{ end -}}
{{- end -}}
{{- $tls := include "polymq.tls" . | fromYaml -}}
{{- if and $tls.secret $tls.needsClientCertificate (not (or (hasKey $env "POLYMQ_CERT") (hasKey $existingVariables "POLYMQ_CERT"))) -}}
  {{- $env = merge $env (dict "POLYMQ_CERT" "/etc/polymq/tls/tls.crt" "POLYMQ_KEY" "/etc/polymq/tls/tls.key") -}}
{{- end -}}
{{- range $name, $value := $env }}
{{- /* Kubernetes expands $(NAME) in a value and turns $$ into $. */}}
- { name: {{ $name }}, value: {{ replace "$" "$$" $value | toJson }} }
{{- end }}
{{- /* The value is not in the pod template, so a change of the replicas replaces no pod. Only a new cluster uses it. */ -}}
{{- if and $plansPartitions (not (or (hasKey $env "NATS_INITIAL_NODES") (hasKey ($config.nats | default dict) "initialNodes"))) }}
- name: NATS_INITIAL_NODES
  valueFrom: { configMapKeyRef: { name: {{ include "polymq.fullname" . }}-size, key: initialNodes } }
{{- end }}
{{- /* The same holds for this value, which the first upgrade changes. */ -}}
{{- if and (eq .Values.mode "cluster") (not (or (hasKey $env "NATS_REQUIRE_EXISTING") (hasKey $existingVariables "NATS_REQUIRE_EXISTING") (hasKey $inFiles "nats.requireExisting"))) }}
- name: NATS_REQUIRE_EXISTING
  valueFrom: { configMapKeyRef: { name: {{ include "polymq.fullname" . }}-state, key: hasBegun } }
{{- end }}
{{- if include "polymq.isSecured" . }}
{{ include "polymq.adminEnv" . }}
- name: METRICS_PASSWORD
  valueFrom: { secretKeyRef: { name: {{ include "polymq.nameOf" (list . "metrics") }}, key: password } }
{{- if include "polymq.runsNats" . }}
- name: NATS_PASSWORD
  valueFrom: { secretKeyRef: { name: {{ include "polymq.natsName" . }}, key: password } }
{{- end }}
{{- end }}
{{- end }}

{{/* The settings that the configuration file has, in `config` or in a Secret, as a YAML map whose keys are their documented keys. */}}
{{- define "polymq.keysInFile" -}}
{{- $keys := dict -}}
{{- include "polymq.addKeys" (list $keys "" (include "polymq.config" . | default (include "polymq.existingConfig" .) | fromYaml)) -}}
{{- range $other, $key := .Files.Get "gen/other-keys.yaml" | fromYaml -}}
  {{- if hasKey $keys $other }}{{ $_ := set $keys $key true }}{{ end -}}
{{- end -}}
{{- toYaml $keys -}}
{{- end }}

{{/* Not empty for a managed setting that opens or closes a listener. */}}
{{- define "polymq.isSwitch" -}}
{{- if and (hasPrefix "listeners." .from) (hasSuffix ".enabled" .from) }}true{{ end -}}
{{- end }}

{{/*
The variables that turn listeners on, as YAML, for a broker that also takes variables from ConfigMaps or Secrets. They are then in a
ConfigMap that the container reads before those, so that the chart never opens a port which one of them closes. Listeners that are
off have `false` in the container's own variables, which come last. AUTHENTICATION_ENABLE=false is here for the same reason.
*/}}
{{- define "polymq.switches" -}}
{{- if or .Values.existingSecrets .Values.existingConfigMaps -}}
{{- $inFiles := include "polymq.keysInFile" . | fromYaml -}}
{{- range $name, $setting := include "polymq.managedSettings" . | fromYaml }}
{{- if and (include "polymq.isSwitch" $setting) (not (hasKey $inFiles $setting.key)) }}
{{ $name }}: 'true'
{{- end }}
{{- end }}
{{- if include "polymq.isOpen" . }}
AUTHENTICATION_ENABLE: 'false'
{{- end }}
{{- end -}}
{{- end }}

{{/* Not empty when the chart chooses the partitions of a cluster, because neither `settings` nor `config` does. */}}
{{- define "polymq.plansPartitions" -}}
{{- $inFile := ((include "polymq.config" . | fromYaml).nats).partitions -}}
{{- if and (eq .Values.mode "cluster") (not (or $inFile (.Values.settings).NATS_PARTITIONS)) }}true{{ end -}}
{{- end }}
