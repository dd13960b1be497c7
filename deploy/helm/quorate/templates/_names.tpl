{{/* Names, labels and addresses. */}}

{{- define "quorate.name" -}}
{{- $own := ternary .Release.Name (printf "%s-quorate" .Release.Name) (contains "quorate" .Release.Name) -}}
{{- .Values.fullnameOverride | default $own -}}
{{- end }}

{{/* The headless Service, which gives each pod a DNS name. */}}
{{- define "quorate.members" -}}
{{ include "quorate.name" . }}-members
{{- end }}

{{- define "quorate.serviceAccount" -}}
{{- $own := ternary (include "quorate.name" .) "default" .Values.serviceAccount.create -}}
{{- .Values.serviceAccount.name | default $own -}}
{{- end }}

{{- define "quorate.tlsSecret" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" (include "quorate.name" .)) }}
{{- end }}

{{/* The common name in the certificate that cert-manager issues to the members. */}}
{{- define "quorate.commonName" -}}
{{ include "quorate.name" . }}-member
{{- end }}

{{/* A StatefulSet's selector cannot change, so this must stay as it is. */}}
{{- define "quorate.selector" -}}
app: {{ include "quorate.name" . | quote }}
{{- end }}

{{- define "quorate.labels" -}}
{{ include "quorate.selector" . }}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quorate.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}

{{- define "quorate.endpoint" -}}
{{ include "quorate.scheme" . }}://{{ include "quorate.name" . }}:2379
{{- end }}

{{- define "quorate.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "quorate.initialCluster" -}}
{{- $members := list -}}
{{- range $i := until (int .Values.replicaCount) -}}
{{- $pod := printf "%s-%d" (include "quorate.name" $) $i -}}
{{- $members = append $members (printf "%s=%s://%s.%s:2380" $pod (include "quorate.scheme" $) $pod (include "quorate.members" $)) -}}
{{- end -}}
{{ join "," $members }}
{{- end }}

{{- define "quorate.image" -}}
{{- with .Values.image -}}
{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
{{- end -}}
{{- end }}

{{/* The alerts look for "quorate" in the job, and take all members of one job for one cluster. */}}
{{- define "quorate.scrape" -}}
port: metrics
interval: {{ .Values.monitoring.interval }}
relabelings:
  - targetLabel: job
    replacement: quorate/{{ .Release.Namespace }}/{{ include "quorate.name" . }}
  - targetLabel: instance
    sourceLabels: [__meta_kubernetes_pod_name]
{{- end }}
