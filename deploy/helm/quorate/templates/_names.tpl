{{/* Names, labels and addresses. */}}

{{- define "quorate.name" -}}
{{- $own := ternary .Release.Name (printf "%s-quorate" .Release.Name) (contains "quorate" .Release.Name) -}}
{{- .Values.fullnameOverride | default $own -}}
{{- end }}

{{/* The headless Service, which gives each pod a DNS name. */}}
{{- define "quorate.members" -}}
{{ .Values.service.headlessName | default (printf "%s-members" (include "quorate.name" .)) }}
{{- end }}

{{- define "quorate.peerDomain" -}}
{{ .Values.peerDomain | default (include "quorate.members" .) }}
{{- end }}

{{- define "quorate.clientDomain" -}}
{{- $short := include "quorate.members" . -}}
{{ .Values.clientDomain | default (ternary (printf "%s.%s" $short (include "quorate.domain" .)) $short .Values.advertiseFullNames) }}
{{- end }}

{{- define "quorate.claim" -}}
{{ .Values.persistence.claimName | default "data" }}
{{- end }}

{{- define "quorate.dataDir" -}}
/var/lib/quorate{{ with .Values.persistence.path }}/{{ . }}{{ end }}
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
{{ .voters | default (include "quorate.name" .) }}-member
{{- end }}

{{/* A StatefulSet's selector cannot change, so this must stay as it is. */}}
{{- define "quorate.selector" -}}
{{- with .Values.selectorLabels }}{{ toYaml . }}{{ else -}}
app: {{ include "quorate.name" . | quote }}
{{- end }}
{{- end }}

{{- define "quorate.labels" -}}
{{ include "quorate.selector" . }}
{{- if not .Values.selectorLabels }}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}
{{- end }}

{{- define "quorate.scheme" -}}
http{{ if or .Values.tls.enabled .Values.tls.custom.clients }}s{{ end }}
{{- end }}

{{- define "quorate.peerScheme" -}}
http{{ if or .Values.tls.enabled .Values.tls.custom.peers }}s{{ end }}
{{- end }}

{{/*
Where the chart's commands reach the cluster. An existing Service may have any name and port, so they ask the pods
then: all of them, or as many as `podCount` says.
*/}}
{{- define "quorate.endpoint" -}}
{{- $name := include "quorate.name" . -}}
{{- if .Values.service.existing -}}
{{- range $i := until (.podCount | default .Values.replicaCount | int) }}{{ if $i }},{{ end }}{{ include "quorate.scheme" $ }}://{{ $name }}-{{ $i }}.{{ include "quorate.clientDomain" $ }}:2379{{ end -}}
{{- else -}}
{{ include "quorate.scheme" . }}://{{ $name }}:2379
{{- end -}}
{{- end }}

{{- define "quorate.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "quorate.initialCluster" -}}
{{- $members := list -}}
{{- range $i := until (int .Values.replicaCount) -}}
{{- $pod := printf "%s-%d" (include "quorate.name" $) $i -}}
{{- $members = append $members (printf "%s=%s://%s.%s:2380" $pod (include "quorate.peerScheme" $) $pod (include "quorate.peerDomain" $)) -}}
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
    replacement: quorate/{{ .Release.Namespace }}/{{ .voters | default (include "quorate.name" .) }}
  - targetLabel: instance
    sourceLabels: [__meta_kubernetes_pod_name]
{{- end }}
