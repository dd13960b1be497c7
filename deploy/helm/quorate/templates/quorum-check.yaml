{{- include "quorate.defaults" . -}}
{{- /*
Kubernetes rolls out without regard to the quorum, so a Job checks first. Argo CD also runs it before the first
installation, so it brings its own account and Role.
*/ -}}
{{- if and .Values.rbac.create (not .Values.skipQuorumCheck) }}
{{- $set := include "quorate.name" . }}
{{- $name := printf "%s-check" $set }}
{{- $account := ternary $name (include "quorate.serviceAccount" .) (not (empty .Values.serviceAccount.create)) }}
{{- $hooks := "pre-upgrade,pre-rollback" }}
{{- $metadata := include "quorate.hookMetadata" (dict "top" . "name" "check" "hooks" $hooks "weight" -1) }}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata | nindent 2 }}
---
{{- end }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata | nindent 2 }}
rules:
  - { apiGroups: [apps], resources: [statefulsets, statefulsets/scale], resourceNames: [{{ $set | quote }}], verbs: [get] }
  - { apiGroups: [""], resources: [pods], verbs: [get] }
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $set | quote }}], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "quorate.hookMetadata" (dict "top" . "name" "check" "hooks" $hooks "weight" 0) | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name | quote }} }
subjects:
  - { kind: ServiceAccount, name: {{ $account | quote }} }
---
{{- $args := list "reconcile" "check" $set (printf "--replicas=%d" (int .Values.replicaCount)) }}
{{- with include "quorate.restoreRequest" . }}{{ $args = append $args (printf "--restored-to=%s" .) }}{{ end }}
{{ include "quorate.job" (dict "top" . "name" "check" "hooks" $hooks "weight" 1 "args" $args "account" $account "kubernetesOnly" true) }}
{{- end }}
