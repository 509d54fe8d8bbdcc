{{/*
The configuration file is mounted in two parts. The settings have a ConfigMap for each version, so a change replaces the pods. The lists
that declare resources have one ConfigMap, which the running brokers reload. Both parts are named polymq.yaml, so that they count as the
one file whose resources the broker remembers.

This is a YAML map with the text of each part. A part that the pods do not mount is empty.
*/}}
{{- define "polymq.configParts" -}}
{{- $text := include "polymq.config" . -}}
{{- $config := fromYaml $text -}}
{{- if or .Values.existingConfigSecret $config.Error (include "polymq.keepsText" .) -}}
  {{- dict "settings" $text "declarations" "" | toYaml -}}
{{- else -}}
  {{- /* These hold only anchors, which have been resolved. */ -}}
  {{- range keys $config }}{{ if hasPrefix "x-" . }}{{ $_ := unset $config . }}{{ end }}{{ end -}}
  {{- $lists := dict -}}
  {{- include "polymq.moveKeys" (list (.Files.Get "gen/declarations.yaml" | fromYamlArray) "" $config $lists) -}}
  {{- dict "settings" (ternary "" (toYaml $config) (empty $config)) "declarations" (toYaml $lists) | toYaml -}}
{{- end -}}
{{- end }}

{{/*
Not empty if `config` is a text that must reach the broker as it is, because Helm would change one of its unquoted values: it reads 007
as 7, 1.10 as 1.1 and `no` as false, and rounds long numbers. A secured broker's file has been rewritten already.
*/}}
{{- define "polymq.keepsText" -}}
{{- $number := `[-+]?(0[0-9xob][0-9a-f_]*|[0-9.]{16,}|[0-9]*\.[0-9]*0|[0-9]+\.|\.[0-9]+|[0-9.]+e[-+]?[0-9]+|[0-9]+_[0-9_]*)|\+[0-9.]+` -}}
{{- $changed := printf `(?im)(^|[\[{,]|[:-] ) *(%s|y|n|yes|no|on|off) *($|[\]},:\r]| #)` $number -}}
{{- if and (kindIs "string" .Values.config) (not (include "polymq.isSecured" .)) -}}
  {{- if regexMatch $changed .Values.config }}true{{ end -}}
{{- end -}}
{{- end }}

{{/* Moves the values with these dotted keys from one nested map to another, and drops the maps that it empties. Takes (list KEYS PREFIX FROM TO). */}}
{{- define "polymq.moveKeys" -}}
{{- $from := index . 2 -}}
{{- range $name := keys $from -}}
  {{- $key := print (index $ 1) $name -}}
  {{- $value := get $from $name -}}
  {{- $isGroup := false -}}
  {{- range first $ }}{{ $isGroup = or $isGroup (hasPrefix (print $key ".") .) }}{{ end -}}
  {{- if has $key (first $) -}}
    {{- $_ := set (last $) $name $value -}}
    {{- $_ := unset $from $name -}}
  {{- else if and $isGroup (kindIs "map" $value) -}}
    {{- $moved := dict -}}
    {{- include "polymq.moveKeys" (list (first $) (print $key ".") $value $moved) -}}
    {{- if $moved }}{{ $_ := set (last $) $name $moved }}{{ end -}}
    {{- if not $value }}{{ $_ := unset $from $name }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{- define "polymq.settingsFile" -}}
{{- (include "polymq.configParts" . | fromYaml).settings -}}
{{- end }}

{{- define "polymq.declarationsFile" -}}
{{- (include "polymq.configParts" . | fromYaml).declarations -}}
{{- end }}

{{/* Each version of the settings has its own ConfigMap, so the pods of the previous version never see new ones. */}}
{{- define "polymq.configName" -}}
{{ include "polymq.fullname" . }}-{{ include "polymq.settingsFile" . | sha256sum | trunc 10 }}
{{- end }}
