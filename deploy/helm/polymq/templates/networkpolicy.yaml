{{- if .Values.networkPolicy.enabled }}
{{- $ports := include "polymq.ports" . | fromYaml }}
{{- $sameNamespace := list (dict "podSelector" dict) }}
{{- $clientPorts := values (omit $ports "api") }}
{{- range (((include "polymq.config" . | fromYaml).connectors).kafka).listeners }}{{ $clientPorts = append $clientPorts .port }}{{ end }}
{{- $exposed := ternary list (values $ports) (eq .Values.service.type "ClusterIP") }}
{{- range include "polymq.exposedPorts" . | fromYaml }}{{ $exposed = concat $exposed (values .) }}{{ end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "polymq.metadata" (list . (include "polymq.fullname" .)) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "polymq.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: {{ $ports.api }} }]
      from:
        - podSelector:
            matchLabels:
              {{- include "polymq.selectorLabelsOf" (list . "job") | nindent 14 }}
        {{- .Values.networkPolicy.admins | default $sameNamespace | toYaml | nindent 8 }}
    {{- /* A rule without ports would admit clients to every port. */}}
    {{- with $clientPorts }}
    - ports:
        {{- range sortAlpha . | uniq }}
        - port: {{ . }}
        {{- end }}
      from:
        {{- $.Values.networkPolicy.clients | default $sameNamespace | toYaml | nindent 8 }}
    {{- end }}
    {{- with $exposed }}
    # Clients from outside may have any address. Limit them at the load balancer.
    - ports:
        {{- range sortAlpha . | uniq }}
        - port: {{ . }}
        {{- end }}
    {{- end }}
{{- end }}
