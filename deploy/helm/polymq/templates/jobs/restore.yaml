{{- $name := include "polymq.nameOf" (list . "restore") }}
{{- $installed := include "polymq.installedWorkload" . | fromYaml }}
{{- $wasRestoring := get (($installed.metadata).annotations | default dict) "polymq.io/restoring" }}
{{- if include "polymq.isRestoring" . }}
{{- if and $installed (not $wasRestoring) }}
{{- fail "restore.claim works only for a new installation, because a backup needs an empty store. Install the chart under another name." }}
{{- end }}

{{- /* The import needs the broker's settings, so its pod is the broker's without what only a server needs. */}}
{{- $pod := include "polymq.pod" . | fromYaml }}
{{- $path := .Values.restore.path | default (include "polymq.fullname" .) }}
{{- $container := omit (first $pod.spec.containers) "args" "ports" "lifecycle" "startupProbe" "livenessProbe" "readinessProbe" }}
{{- $_ := set $container "command" (list "sh" "-ec" (.Files.Get "scripts/restore.sh" | replace "$" "$$") "restore" (print "/backups/" $path)) }}
{{- $_ := set $container "volumeMounts" (append ($container.volumeMounts | default list) (dict "name" "backups" "mountPath" "/backups" "readOnly" true)) }}
{{- $volumes := append ($pod.spec.volumes | default list) (dict "name" "backups" "persistentVolumeClaim" (dict "claimName" .Values.restore.claim)) }}
{{- if and (eq .Values.mode "single") (not .Values.persistence.existingClaim) }}
{{- $claim := printf "data-%s-0" (include "polymq.fullname" .) }}
{{- if and (not $installed) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim) }}
{{- fail (printf "A backup needs an empty store, but the claim %s exists. Delete it if you no longer need its messages, or install the chart under another name." $claim) }}
{{- end }}
{{- $volumes = append $volumes (dict "name" "data" "persistentVolumeClaim" (dict "claimName" $claim)) }}
# The StatefulSet finds this claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "polymq.metadata" (list . $claim) | nindent 2 }}
  annotations:
    {{- include "polymq.kept" . | nindent 4 }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.persistence.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ quote .Values.persistence.size }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "polymq.metadata" (list . $name) | nindent 2 }}
spec:
  # The first attempts may come before the NATS servers answer.
  backoffLimit: 6
  template:
    metadata:
      labels:
        {{- include "polymq.selectorLabelsOf" (list . "restore") | nindent 8 }}
    spec:
      {{- merge (dict "restartPolicy" "Never" "containers" (list $container) "volumes" $volumes) (omit $pod.spec "containers" "volumes") | toYaml | nindent 6 }}
{{- else if $wasRestoring }}
{{- $job := lookup "batch/v1" "Job" .Release.Namespace $name }}
{{- if and $job (not ($job.status).succeeded) }}
{{- fail (printf "The backup has not been imported by the last job. See `kubectl logs --namespace %s job/%s`. If the store already has its messages, as after a rollback, delete that job and upgrade again." .Release.Namespace $name) }}
{{- end }}
{{- end }}
