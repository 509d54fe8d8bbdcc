{{- if include "polymq.runsNats" . }}
{{- $name := include "polymq.natsName" . }}
{{- $labels := include "polymq.selectorLabelsOf" (list . "nats") }}
{{- if ne (toString .Values.podDisruptionBudget.enabled) "false" }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "polymq.metadata" (list . $name) | nindent 2 }}
spec:
  # A stream needs two of its three replicas.
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- $labels | nindent 6 }}
{{- end }}
---
# Only the release's own pods reach NATS. A node's kubelet can always reach its pods, so the probes need no rule.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "polymq.metadata" (list . $name) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- $labels | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 6222 }]
      from:
        - podSelector:
            matchLabels:
              {{- $labels | nindent 14 }}
    - ports: [{ port: 4222 }]
      from:
        - podSelector:
            matchLabels:
              {{- include "polymq.selectorLabels" . | nindent 14 }}
        - podSelector:
            matchLabels:
              {{- include "polymq.selectorLabelsOf" (list . "restore") | nindent 14 }}
{{- end }}
