{{- $pod := include "polymq.clientPod" (list . (.Files.Get "scripts/test.sh") "") | fromYaml }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $metadata := dict "name" (include "polymq.nameOf" (list . "test")) "namespace" .Release.Namespace "annotations" $hook }}
{{- merge (dict "apiVersion" "v1" "kind" "Pod" "metadata" $metadata) $pod | toYaml }}
