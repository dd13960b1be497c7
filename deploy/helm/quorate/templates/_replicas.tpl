{{/*
Read replicas are rendered by the templates of the voters, from values that are derived here. This sets .replicaSets to a
list with that scope, or to an empty list. The scope's `voters` is the full name of the voters.
*/}}
{{- define "quorate.deriveReplicas" -}}
{{- $_ := set . "replicaSets" list -}}
{{- if .Values.readReplicas.enabled -}}
{{- $own := .Values.readReplicas -}}
{{- $name := include "quorate.replicaName" . -}}
{{- $v := deepCopy .Values -}}
{{- $_ := set $v "fullnameOverride" $name -}}
{{- $_ := set $v "replicaCount" (ternary $own.count 1 (hasKey $own "count")) -}}
{{- /* No selector of the voters may match a replica. */ -}}
{{- $_ := set $v "selectorLabels" (dict "app" $name) -}}
{{- range $key, $value := include "quorate.selector" . | fromYaml }}{{ $_ := unset $v.podLabels $key }}{{ end -}}
{{- range list "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" }}{{ $_ := set $v . (get $own .) }}{{ end -}}
{{- with $own.resources }}{{ $_ := set $v "resources" . }}{{ end -}}
{{- if eq $v.podAntiAffinity "required" }}{{ $_ := set $v "podAntiAffinity" "preferred" }}{{ end -}}
{{- range list "peerDomain" "clientDomain" }}{{ $_ := set $v . "" }}{{ end -}}
{{- $_ := set $v "service" (dict "type" "ClusterIP") -}}
{{- /* The voters write the backups, and a replica gets a restored database from them. */ -}}
{{- range list "to" "restoreTo" }}{{ $_ := set $v.backup . "" }}{{ end -}}
{{- $_ := set $v.serviceAccount "name" (include "quorate.serviceAccount" .) -}}
{{- $_ := set $v.tls "secretName" (include "quorate.tlsSecret" .) -}}
{{- $scope := dict "Values" $v "Release" .Release "Chart" .Chart "voters" (include "quorate.name" .) -}}
{{- $_ := set . "replicaSets" (list $scope) -}}
{{- end -}}
{{- end }}

{{- define "quorate.replicaName" -}}
{{ include "quorate.name" . }}-replica
{{- end }}

{{/* Refuses values with which replicas could not join, or voters could not start. */}}
{{- define "quorate.checkReplicas" -}}
{{- $v := .Values -}}
{{- $name := include "quorate.replicaName" . -}}
{{- if $v.readReplicas.enabled -}}
{{- if gt (len $name) 52 }}{{ fail (printf "the name %q of the replicas has more than 52 characters" $name) }}{{ end -}}
{{- if or (not $v.replaceLostMembers) $v.takeover.enabled $v.takeover.revert -}}
{{- fail "readReplicas needs replaceLostMembers and no takeover, because replicas add themselves" -}}
{{- end -}}
{{- else -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- if and (dig "spec" "replicas" 0 $live) (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live) .Release.Name) -}}
{{- fail "the voters would not start beside the replicas without readReplicas.enabled: set readReplicas.count=0 instead" -}}
{{- end -}}
{{- end -}}
{{- end }}
