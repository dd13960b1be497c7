{{- include "quorate.defaults" . -}}
# Only a pod without data uses this list. It must name every pod, and is kept here so that a change restarts none.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quorate.name" . }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
{{- range include "quorate.quotaWarnings" . | splitList "\n" | compact }}
# {{ . }}
{{- end }}
data:
  initial-cluster: {{ include "quorate.initialCluster" . }}
  {{- with include "quorate.restoreRequest" . }}
  restored-to: {{ . | quote }}
  {{- end }}
  {{- if .Values.quotas.enabled }}
  quotas.yaml: | {{- toYaml (dict "rules" .Values.quotas.rules) | nindent 4 }}
  {{- end }}
