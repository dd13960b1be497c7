{{- include "quorate.defaults" . -}}
{{- /*
Checks the running etcd before the first pod is replaced, with the image, certificates and password that the new pods
will use. If the chart replaces a subchart, that happens in an upgrade. Later upgrades skip it, because they may be
needed to fix a member.
*/ -}}
{{- $isInstalled := lookup "v1" "ConfigMap" .Release.Namespace (include "quorate.name" .) }}
{{- if and .Values.takeover.enabled (not (or .Values.takeover.revert .Values.skipQuorumCheck $isInstalled)) }}
{{- $args := list "migrate" "check" "--command-timeout=1m" (print "--endpoints=" (include "quorate.endpoint" .)) }}
{{- $args = append $args (print "--members=" (include "quorate.initialCluster" .)) }}
{{- $args = append $args (print "--etcd-version=" .Values.takeover.etcdVersion) }}
{{- if .Values.auth.enabled }}{{ $args = concat $args (list "--user=root" "--password-file=/auth/password") }}{{ end }}
{{- if not (kindIs "string" .Values.quotaBackendBytes) }}
{{- $args = concat $args (list "--" (printf "--name=%s-0" (include "quorate.name" .)) "--data-dir=/var/lib/quorate" (printf "--quota-backend-bytes=%d" (int64 .Values.quotaBackendBytes))) }}
{{- end }}
{{- /* The chart's own account does not exist yet. */}}
{{- $account := ternary "default" "" (not (empty .Values.serviceAccount.create)) }}
{{ include "quorate.job" (dict "top" . "name" "takeover" "hooks" "pre-install,pre-upgrade" "weight" 2 "args" $args "account" $account) }}
{{- end }}
