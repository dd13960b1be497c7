{{/* backup.restoreTo: an init container fills each empty volume from the backup, once. */}}

{{/* Helm reads numbers as floats, which it would print with an exponent. */}}
{{- define "quorate.restorePoint" -}}
{{- with .Values.backup.restoreTo }}{{ ternary . (int64 .) (kindIs "string" .) }}{{ end -}}
{{- end }}

{{/* Identifies the restore. In another location, pods would not find its records, and would restore again. */}}
{{- define "quorate.restoreRequest" -}}
{{- with include "quorate.restorePoint" . }}{{ list . $.Values.backup.to $.Values.backup.restoreChain | compact | join " " }}{{ end -}}
{{- end }}

{{- define "quorate.restoreContainer" -}}
{{- $point := include "quorate.restorePoint" . -}}
{{- $backup := .Values.backup -}}
- name: restore
  {{- include "quorate.containerBasics" . | nindent 2 }}
  command: [quorateutl, backup, restore-once]
  args:
    - {{ $backup.to | quote }}
    - --deployment={{ include "quorate.name" . }}.{{ .Release.Namespace }}
    - --name=$(NAME)
    - --data-dir={{ include "quorate.dataDir" . }}
    - --initial-cluster=$(ETCD_INITIAL_CLUSTER)
    - --initial-advertise-peer-urls=$(ETCD_INITIAL_ADVERTISE_PEER_URLS)
    {{- if ne $point "latest" }}
    - {{ printf "--%s=%s" (ternary "revision" "time" (regexMatch "^[0-9]+$" $point)) $point | quote }}
    {{- end }}
    {{- $key := ternary "" "/backup-key/key" (empty $backup.encryptionKeySecret.name) }}
    {{- range $flag, $value := dict "chain" $backup.restoreChain "encryption-key-file" $key "s3-endpoint" $backup.s3.endpoint "s3-region" $backup.s3.region "s3-addressing-style" $backup.s3.addressingStyle }}
    {{- if $value }}
    - {{ printf "--%s=%s" $flag $value | quote }}
    {{- end }}
    {{- end }}
    {{- $shared := "(encryption-key-file|s3-(endpoint|region|addressing-style|sse|sse-kms-key-id|ca-file|credentials-file))" }}
    {{- range .Values.extraArgs }}
    {{- if regexMatch (printf "^--backup-%s=" $shared) . }}
    - {{ printf "--%s" (trimPrefix "--backup-" .) | quote }}
    {{- end }}
    {{- end }}
    {{- range .Values.extraEnv }}
    {{- $flag := regexReplaceAll "^(ETCD|QUORATE)_BACKUP_" .name "--" | lower | replace "_" "-" }}
    {{- if regexMatch (printf "^--%s$" $shared) $flag }}
    - {{ $flag }}=$({{ .name }})
    {{- end }}
    {{- end }}
  env: {{- include "quorate.memberEnv" . | nindent 4 }}
  {{- with $backup.credentialsSecret }}
  envFrom:
    - secretRef: { name: {{ . | quote }} }
  {{- end }}
  terminationMessagePolicy: FallbackToLogsOnError
  {{- with .Values.resources }}
  resources: {{- toYaml . | nindent 4 }}
  {{- end }}
  volumeMounts: {{- include "quorate.memberMounts" . | nindent 4 }}
{{- end }}
