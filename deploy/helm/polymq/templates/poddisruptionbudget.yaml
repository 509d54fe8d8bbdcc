{{- $name := include "polymq.fullname" . }}
{{- $isEnabled := .Values.podDisruptionBudget.enabled }}
{{- if and (kindIs "invalid" $isEnabled) (eq .Values.mode "cluster") }}
  {{- $isEnabled = true }}
  {{- /* Kubernetes refuses to evict a pod that has two budgets, so the default yields to one that the user has made. */}}
  {{- $labels := (include "polymq.pod" . | fromYaml).metadata.labels }}
  {{- range (lookup "policy/v1" "PodDisruptionBudget" .Release.Namespace "").items }}
    {{- $selector := (.spec.selector).matchLabels }}
    {{- $selectsBroker := not (empty $selector) }}
    {{- range $label, $value := $selector }}{{ $selectsBroker = and $selectsBroker (eq (get $labels $label) $value) }}{{ end }}
    {{- $isOwn := and (eq .metadata.name $name) (hasPrefix "polymq-" (get (.metadata.labels | default dict) "helm.sh/chart")) }}
    {{- if and (or $selectsBroker (eq .metadata.name $name)) (not $isOwn) }}{{ $isEnabled = false }}{{ end }}
  {{- end }}
{{- end }}
{{- if $isEnabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "polymq.metadata" (list . $name) | nindent 2 }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels:
      {{- include "polymq.selectorLabels" . | nindent 6 }}
{{- end }}
