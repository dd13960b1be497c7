{{/* The settings of a member. None depends on the number of replicas, so scaling restarts no pod. */}}

{{- define "quorate.memberEnv" -}}
{{- $scheme := include "quorate.scheme" . -}}
{{- $peerScheme := include "quorate.peerScheme" . -}}
- name: NAME
  valueFrom: { fieldRef: { fieldPath: metadata.name } }
{{- if .voters }}
- name: VOTERS
  valueFrom: { configMapKeyRef: { name: {{ .voters | quote }}, key: initial-cluster } }
- { name: ETCD_INITIAL_CLUSTER, value: "$(VOTERS),$(NAME)={{ $peerScheme }}://$(NAME).{{ include "quorate.peerDomain" . }}:2380" }
{{- else }}
- name: ETCD_INITIAL_CLUSTER
  valueFrom: { configMapKeyRef: { name: {{ include "quorate.name" . | quote }}, key: initial-cluster } }
{{- end }}
- { name: ETCD_LISTEN_CLIENT_URLS, value: "{{ $scheme }}://0.0.0.0:2379" }
- { name: ETCD_ADVERTISE_CLIENT_URLS, value: "{{ $scheme }}://$(NAME).{{ include "quorate.clientDomain" . }}:2379" }
- { name: ETCD_LISTEN_PEER_URLS, value: "{{ $peerScheme }}://0.0.0.0:2380" }
- { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "{{ $peerScheme }}://$(NAME).{{ include "quorate.peerDomain" . }}:2380" }
# For probes and Prometheus, which have no certificates.
- { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
{{- range $name, $value := include "quorate.settings" . | fromYaml }}
{{- if $value }}
- { name: {{ $name }}, value: {{ $value | quote }} }
{{- end }}
{{- end }}
{{- include "quorate.clientEnv" . }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Variables with plain values. Empty ones are left out. */}}
{{- define "quorate.settings" -}}
{{- if and .Values.replaceLostMembers (not .Values.takeover.enabled) }}
QUORATE_REPLACE_LOST_MEMBER: "true"
QUORATE_REJOIN_AFTER_REMOVAL: "true"
{{- if .Values.auth.enabled }}
QUORATE_REPLACE_PASSWORD_FILE: /auth/password
{{- end }}
{{- end }}
{{- if .Values.readReplicas.enabled }}
{{- /* Five replicas and a new voter, whatever the count, so that scaling restarts no pod. */}}
ETCD_MAX_LEARNERS: "6"
{{- end }}
{{- if .Values.quotas.enabled }}
QUORATE_QUOTAS_FILE: /quotas/quotas.yaml
{{- end }}
{{- with .Values.compaction }}
{{- if ne .mode "none" }}
ETCD_AUTO_COMPACTION_MODE: {{ .mode }}
{{- /* Helm reads numbers as floats, which it would print with an exponent. */}}
ETCD_AUTO_COMPACTION_RETENTION: {{ ternary .retention (int64 .retention) (kindIs "string" .retention) | quote }}
{{- end }}
{{- end }}
{{- $isExtra := regexMatch "(?i)quota.backend.bytes" (toJson (list .Values.extraArgs .Values.extraEnv)) }}
{{- if or (int64 .Values.quotaBackendBytes) (not (or $isExtra (kindIs "string" .Values.quotaBackendBytes))) }}
ETCD_QUOTA_BACKEND_BYTES: {{ int64 .Values.quotaBackendBytes | quote }}
{{- end }}
{{- with .Values.tls }}
{{- if .enabled }}
ETCD_CERT_FILE: /tls/tls.crt
ETCD_KEY_FILE: /tls/tls.key
{{- if .clientCertAuth }}
ETCD_TRUSTED_CA_FILE: /tls/ca.crt
ETCD_CLIENT_CERT_AUTH: "true"
{{- else if $.Values.replaceLostMembers }}
QUORATE_REPLACE_TRUSTED_CA_FILE: /tls/ca.crt
{{- end }}
{{- $peer := ternary "/tls" "/peer-tls" (empty .peerSecretName) }}
ETCD_PEER_CERT_FILE: {{ $peer }}/tls.crt
ETCD_PEER_KEY_FILE: {{ $peer }}/tls.key
ETCD_PEER_TRUSTED_CA_FILE: {{ $peer }}/ca.crt
ETCD_PEER_CLIENT_CERT_AUTH: "true"
{{- $issued := ternary (include "quorate.commonName" $) "" (and .certManager.enabled (empty .peerSecretName)) }}
ETCD_PEER_CERT_ALLOWED_CN: {{ .peerCommonName | default $issued | quote }}
{{- end }}
{{- end }}
{{- with .Values.backup }}
{{- if .to }}
{{- if .restoreTo }}
{{- /* Pods that were not restored must not found an empty cluster. */}}
ETCD_INITIAL_CLUSTER_STATE: existing
{{- end }}
QUORATE_BACKUP_TO: {{ .to | quote }}
QUORATE_BACKUP_INTERVAL: {{ .interval | quote }}
QUORATE_BACKUP_SNAPSHOT_INTERVAL: {{ .snapshotInterval | quote }}
QUORATE_BACKUP_RETENTION: {{ .retention | quote }}
QUORATE_BACKUP_VERIFY_INTERVAL: {{ .verifyInterval | quote }}
QUORATE_BACKUP_S3_ENDPOINT: {{ .s3.endpoint | quote }}
QUORATE_BACKUP_S3_REGION: {{ .s3.region | quote }}
QUORATE_BACKUP_S3_ADDRESSING_STYLE: {{ .s3.addressingStyle | quote }}
{{- if .encryptionKeySecret.name }}
QUORATE_BACKUP_ENCRYPTION_KEY_FILE: /backup-key/key
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The commands that read a backup unpack it in /tmp, and the root is read-only. */}}
{{- define "quorate.needsTmp" -}}
{{- $isMounted := false -}}
{{- range .Values.extraVolumeMounts }}{{ if eq (trimSuffix "/" .mountPath) "/tmp" }}{{ $isMounted = true }}{{ end }}{{ end -}}
{{- if and .Values.backup.to (not $isMounted) }}true{{ end -}}
{{- end }}

{{- define "quorate.memberMounts" -}}
- { name: {{ include "quorate.claim" . }}, mountPath: /var/lib/quorate }
{{- include "quorate.clientMounts" . }}
{{- if and .Values.tls.enabled .Values.tls.peerSecretName }}
- { name: peer-tls, mountPath: /peer-tls, readOnly: true }
{{- end }}
{{- if and .Values.backup.to .Values.backup.encryptionKeySecret.name }}
- { name: backup-key, mountPath: /backup-key, readOnly: true }
{{- end }}
{{- if include "quorate.needsTmp" . }}
- { name: backup-tmp, mountPath: /tmp }
{{- end }}
{{- if .Values.quotas.enabled }}
- { name: quotas, mountPath: /quotas, readOnly: true }
{{- end }}
{{- with .Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "quorate.memberVolumes" -}}
{{- include "quorate.clientVolumes" . }}
{{- if and .Values.tls.enabled .Values.tls.peerSecretName }}
- name: peer-tls
  secret: { secretName: {{ .Values.tls.peerSecretName | quote }} }
{{- end }}
{{- if and .Values.backup.to .Values.backup.encryptionKeySecret.name }}
- name: backup-key
  secret:
    secretName: {{ .Values.backup.encryptionKeySecret.name | quote }}
    items: [{ key: {{ .Values.backup.encryptionKeySecret.key | quote }}, path: key }]
{{- end }}
{{- if include "quorate.needsTmp" . }}
- { name: backup-tmp, emptyDir: {} }
{{- end }}
{{- if .Values.quotas.enabled }}
{{- /* The whole ConfigMap, so that a pod of the old revision still starts after the key has been removed. */}}
- name: quotas
  configMap: { name: {{ .voters | default (include "quorate.name" .) | quote }} }
{{- end }}
{{- with .Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "quorate.affinity" -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "quorate.selector" . | fromYaml)) -}}
{{- $rules := dict -}}
{{- if eq .Values.podAntiAffinity "required" -}}
{{- $rules = dict "podAntiAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term)) -}}
{{- else if eq .Values.podAntiAffinity "preferred" -}}
{{- $rules = dict "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term))) -}}
{{- end -}}
{{- range $key, $value := .Values.affinity }}{{ $_ := set $rules $key $value }}{{ end -}}
{{- if $rules }}{{ toYaml $rules }}{{ end -}}
{{- end }}
