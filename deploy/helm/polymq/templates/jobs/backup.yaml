{{- if and .Values.backup.schedule (not (include "polymq.isRestoring" .)) }}
{{- $claim := required "Set backup.claim to a PersistentVolumeClaim for the backups." .Values.backup.claim }}
{{- $script := printf "FOLDER=/backups/%s KEEP=%d\n%s" (include "polymq.fullname" .) (.Values.backup.keep | default 7 | int) (.Files.Get "scripts/backup.sh") }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "polymq.metadata" (list . (include "polymq.nameOf" (list . "backup"))) | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A cluster's backup fails if a partition changes its leader meanwhile.
      backoffLimit: 4
      template:
        {{- include "polymq.clientPod" (list . $script $claim) | nindent 8 }}
{{- end }}
