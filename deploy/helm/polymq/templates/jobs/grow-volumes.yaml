{{- /* A StatefulSet never changes the claims that it has made. If they are smaller than the values say, a job changes them before the upgrade. */}}
{{- $set := "" }}
{{- $size := "" }}
{{- if include "polymq.runsNats" . }}
  {{- $set = include "polymq.natsName" . }}
  {{- $size = .Values.cluster.nats.persistence.size }}
{{- else if and (eq .Values.mode "single") (not .Values.persistence.existingClaim) }}
  {{- $set = include "polymq.fullname" . }}
  {{- $size = .Values.persistence.size }}
{{- end }}
{{- $claims := list }}
{{- if and $set (ne (include "polymq.claimTemplateSize" (list . $set "The size" $size)) $size) }}
  {{- range until (ternary 3 1 (eq .Values.mode "cluster")) }}
    {{- with lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $set .) }}
      {{- if lt (include "polymq.bytes" .spec.resources.requests.storage | int64) (include "polymq.bytes" $size | int64) }}
        {{- $claims = append $claims .metadata.name }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if $claims }}
{{- $name := include "polymq.nameOf" (list . "grow-volumes") }}
{{- $metadata := printf "%s\nannotations: { helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: 'before-hook-creation,hook-succeeded%%s', helm.sh/hook-weight: '%%d' }" (include "polymq.metadata" (list . $name)) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- printf $metadata ",hook-failed" 0 | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- printf $metadata ",hook-failed" 0 | nindent 2 }}
rules:
  - { apiGroups: [''], resources: [persistentvolumeclaims], resourceNames: {{ toJson $claims }}, verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- printf $metadata ",hook-failed" 1 | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }} }]
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- printf $metadata "" 2 | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    {{- $container := include "polymq.jobContainer" . | fromYaml }}
    {{- $_ := set $container "command" (concat (list "node" "--input-type=module" "--eval" (.Files.Get "scripts/grow-volumes.js") $size) $claims) }}
    {{- $_ := set $container "env" (list (dict "name" "NODE_EXTRA_CA_CERTS" "value" "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt")) }}
    {{- $spec := dict "serviceAccountName" $name "automountServiceAccountToken" true "restartPolicy" "Never" "containers" (list $container) }}
    {{- $pod := dict "metadata" (dict "labels" (include "polymq.selectorLabelsOf" (list . "grow-volumes") | fromYaml)) "spec" (merge $spec (include "polymq.sharedPodFields" . | fromYaml)) }}
    {{- toYaml $pod | nindent 4 }}
{{- end }}
