{{- include "quorate.defaults" . -}}
{{- /* A pod that was not running when the cluster was scaled down could not leave by itself. */ -}}
{{- $args := concat (list "reconcile" "members" (include "quorate.name" .)) (include "quorate.clientArgs" . | fromYamlArray) -}}
{{- /* A takeover cannot scale, and its way back must not depend on this Job. */ -}}
{{- if not (or .Values.takeover.enabled .Values.takeover.revert) }}
{{ include "quorate.job" (dict "top" . "name" "trim" "hooks" "post-upgrade,post-rollback" "weight" 1 "args" $args) }}
{{- end }}
{{- if .replicaSets }}
---
{{- $args := concat (list "reconcile" "members" (include "quorate.replicaName" .) "--read-replicas") (include "quorate.clientArgs" . | fromYamlArray) }}
{{ include "quorate.job" (dict "top" . "name" "trim-reads" "hooks" "post-upgrade,post-rollback" "weight" 2 "args" $args) }}
{{- end }}
