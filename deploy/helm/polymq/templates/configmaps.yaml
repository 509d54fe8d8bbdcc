{{- $name := include "polymq.fullname" . }}
{{- $maps := dict }}
{{- with include "polymq.declarationsFile" . }}
{{- $_ := set $maps (print $name "-declarations") (dict "polymq.yaml" .) }}
{{- end }}
{{- with include "polymq.settingsFile" . }}
{{- $_ := set $maps (include "polymq.configName" $) (dict "polymq.yaml" .) }}
{{- end }}
{{- if or .Values.existingSecrets .Values.existingConfigMaps }}
{{- $_ := set $maps (print $name "-listeners") (include "polymq.switches" . | fromYaml) }}
{{- end }}
{{- if include "polymq.plansPartitions" . }}
{{- $_ := set $maps (print $name "-size") (dict "initialNodes" (max 3 .Values.cluster.replicas | toString)) }}
{{- end }}
{{- if eq .Values.mode "cluster" }}
{{- $_ := set $maps (print $name "-state") (dict "hasBegun" (include "polymq.hasBegun" .)) }}
{{- end }}

{{- /* While a rollout is stalled, Kubernetes replaces an old pod from the old template. So the release keeps what such templates use. */}}
{{- if and (eq .Values.mode "cluster") (include "polymq.installedWorkload" . | fromYaml) }}
{{- $used := list }}
{{- range (lookup "apps/v1" "ReplicaSet" .Release.Namespace "").items }}
  {{- $owner := .metadata.ownerReferences | default list | first | default dict }}
  {{- if and (eq (toString $owner.name) $name) .spec.replicas }}
    {{- range .spec.template.spec.volumes }}{{ $used = append $used (.configMap).name }}{{ end }}
    {{- range .spec.template.spec.containers }}
      {{- range .envFrom }}{{ $used = append $used (.configMapRef).name }}{{ end }}
      {{- range .env }}{{ $used = append $used ((.valueFrom).configMapKeyRef).name }}{{ end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $old := compact $used | uniq }}
  {{- $installed := lookup "v1" "ConfigMap" $.Release.Namespace $old }}
  {{- $labels := ($installed.metadata).labels | default dict }}
  {{- $isOwn := and (hasPrefix "polymq-" (get $labels "helm.sh/chart")) (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) }}
  {{- if and $isOwn (not (hasKey $maps $old)) }}{{ $_ := set $maps $old $installed.data }}{{ end }}
{{- end }}
{{- end }}

{{- range $mapName, $data := $maps }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "polymq.metadata" (list $ $mapName) | nindent 2 }}
  annotations:
    # For the same reason as the release keeps an old ConfigMap, Argo CD deletes one only when the new pods are ready.
    argocd.argoproj.io/sync-options: PruneLast=true
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
