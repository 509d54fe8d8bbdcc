{{/*
Changes the map BASE by the map PATCH. Takes (list BASE PATCH). Maps are merged, and null removes a field. Lists whose entries
have a name, such as containers, variables and volumes, are merged by that name. Any other value replaces the old one.
*/}}
{{- define "polymq.merge" -}}
{{- $base := first . -}}
{{- range $field, $new := last . -}}
  {{- $old := get $base $field -}}
  {{- $isNamedList := and (kindIs "slice" $old) (kindIs "slice" $new) $new -}}
  {{- if $isNamedList -}}
    {{- range $new }}{{ $isNamedList = and $isNamedList (kindIs "map" .) (hasKey . "name") }}{{ end -}}
  {{- end -}}
  {{- if kindIs "invalid" $new -}}
    {{- $_ := unset $base $field -}}
  {{- else if and (kindIs "map" $old) (kindIs "map" $new) -}}
    {{- include "polymq.merge" (list $old $new) -}}
  {{- else if $isNamedList -}}
    {{- range $entry := $new -}}
      {{- $same := dict -}}
      {{- range $old }}{{ if eq (toString .name) (toString $entry.name) }}{{ $same = . }}{{ end }}{{ end -}}
      {{- if $same }}{{ include "polymq.merge" (list $same $entry) }}{{ else }}{{ $old = append $old $entry }}{{ end -}}
    {{- end -}}
    {{- $_ := set $base $field $old -}}
  {{- else -}}
    {{- $_ := set $base $field $new -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* A pod template with the user's overrides. Takes (list TEXT OVERRIDES). */}}
{{- define "polymq.withOverrides" -}}
{{- $base := fromYaml (first .) -}}
{{- with $base.Error }}{{ fail (print "Cannot render a pod from these values: " .) }}{{ end -}}
{{- /* A list to which the template has added nothing is null. */ -}}
{{- range $object := append $base.spec.containers $base.spec -}}
  {{- range $field, $value := $object }}{{ if kindIs "invalid" $value }}{{ $_ := unset $object $field }}{{ end }}{{ end -}}
{{- end -}}
{{- include "polymq.merge" (list $base (deepCopy (last . | default dict))) -}}
{{- toYaml $base -}}
{{- end }}

{{/* The bytes of a Kubernetes quantity, such as 10Gi. */}}
{{- define "polymq.bytes" -}}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 -}}
{{- $number := regexFind "^[0-9.]+([eE][0-9]+)?" . -}}
{{- $unit := trimPrefix $number . -}}
{{- if not (and $number (hasKey $units $unit)) }}{{ fail (printf "%q is not a size. Write it like 10Gi." .) }}{{ end -}}
{{- mulf $number (get $units $unit) | int64 -}}
{{- end }}

{{/* The value at a dotted key of a map, as text. Empty if there is none. Takes (list MAP KEY). */}}
{{- define "polymq.valueAt" -}}
{{- $value := first . -}}
{{- range splitList "." (last .) -}}
  {{- if kindIs "map" $value }}{{ $value = get $value . }}{{ else }}{{ $value = "" }}{{ end -}}
{{- end -}}
{{- if not (kindIs "invalid" $value) }}{{ toString $value }}{{ end -}}
{{- end }}

{{/* Adds the dotted key of each value in the nested map SOURCE to the map KEYS. Takes (list KEYS PREFIX SOURCE). */}}
{{- define "polymq.addKeys" -}}
{{- range $name, $value := last . -}}
  {{- $key := print (index $ 1) $name -}}
  {{- if kindIs "map" $value -}}
    {{- include "polymq.addKeys" (list (first $) (print $key ".") $value) -}}
  {{- else if not (has (toString $value) (list "" "<nil>")) -}}
    {{- $_ := set (first $) $key true -}}
  {{- end -}}
{{- end -}}
{{- end }}
