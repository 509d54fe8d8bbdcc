{{/*
What the chart reads from the Kubernetes cluster. `helm template` and tools that only render the chart see nothing there.
Results that many templates need are kept in .Values, which is the only map that all templates share.
*/}}

{{/* The variables of existingConfigMaps and existingSecrets, as YAML. */}}
{{- define "polymq.existingVariables" -}}
{{- if not (hasKey .Values "_variables") -}}
  {{- $variables := dict -}}
  {{- range .Values.existingConfigMaps -}}
    {{- range $name, $value := (lookup "v1" "ConfigMap" $.Release.Namespace .).data }}{{ $_ := set $variables $name $value }}{{ end -}}
  {{- end -}}
  {{- range .Values.existingSecrets -}}
    {{- range $name, $value := (lookup "v1" "Secret" $.Release.Namespace .).data }}{{ $_ := set $variables $name (b64dec $value) }}{{ end -}}
  {{- end -}}
  {{- $_ := set .Values "_variables" $variables -}}
{{- end -}}
{{- toYaml .Values._variables -}}
{{- end }}

{{/* The configuration file in existingConfigSecret. */}}
{{- define "polymq.existingConfig" -}}
{{- with .Values.existingConfigSecret -}}
{{- get ((lookup "v1" "Secret" $.Release.Namespace .).data | default dict) "polymq.yaml" | b64dec -}}
{{- end -}}
{{- end }}

{{/* The broker's installed StatefulSet or Deployment, as YAML. */}}
{{- define "polymq.installedWorkload" -}}
{{- if not (hasKey .Values "_workload") -}}
  {{- $kind := ternary "Deployment" "StatefulSet" (eq .Values.mode "cluster") -}}
  {{- $_ := set .Values "_workload" (lookup "apps/v1" $kind .Release.Namespace (include "polymq.fullname" .)) -}}
{{- end -}}
{{- toYaml .Values._workload -}}
{{- end }}

{{/* `true` once an upgrade has found a ready pod. From then on, a NATS without the cluster's streams has lost them. */}}
{{- define "polymq.hasBegun" -}}
{{- $state := (lookup "v1" "ConfigMap" .Release.Namespace (print (include "polymq.fullname" .) "-state")).data -}}
{{- $status := (include "polymq.installedWorkload" . | fromYaml).status -}}
{{- or (eq (toString ($state).hasBegun) "true") (not (empty ($status).readyReplicas)) -}}
{{- end }}

{{/*
The size in a StatefulSet's template of claims. That template can never change, so an installed one keeps its size, and
jobs/grow-volumes.yaml changes the claims. Takes (list ROOT STATEFULSET VALUE SIZE).
*/}}
{{- define "polymq.claimTemplateSize" -}}
{{- $size := last . -}}
{{- range ((lookup "apps/v1" "StatefulSet" (first .).Release.Namespace (index . 1)).spec).volumeClaimTemplates -}}
  {{- $installed := .spec.resources.requests.storage -}}
  {{- if lt (include "polymq.bytes" $size | int64) (include "polymq.bytes" $installed | int64) -}}
    {{- fail (printf "%s is %s, but the volume was made with %s. Kubernetes cannot shrink a volume." (index $ 2) $size $installed) -}}
  {{- end -}}
  {{- $size = $installed -}}
{{- end -}}
{{- $size -}}
{{- end }}
