{{- include "quorate.defaults" . -}}
{{- if .Values.tls.certManager.enabled }}
{{- $name := include "quorate.name" . }}
{{- $members := include "quorate.members" . }}
{{- $domain := include "quorate.domain" . }}
{{- $issuer := .Values.tls.certManager.issuerRef }}
{{- if not $issuer.name }}
{{- $issuer = dict "name" (printf "%s-ca" $name) "kind" "Issuer" "group" "cert-manager.io" }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-ca
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  isCA: true
  commonName: {{ $name }}-ca
  secretName: {{ $name }}-ca
  duration: 87600h
  # With the same key, certificates stay valid when the CA is renewed.
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { name: {{ $name }}-self-signed, kind: Issuer, group: cert-manager.io }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-ca
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  ca: { secretName: {{ $name }}-ca }
---
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  commonName: {{ include "quorate.commonName" . }}
  secretName: {{ include "quorate.tlsSecret" . | quote }}
  duration: {{ .Values.tls.certManager.duration }}
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  # Members are also clients of each other.
  usages: [digital signature, server auth, client auth]
  dnsNames:
    - localhost
    - {{ $name }}
    - {{ $name }}.{{ .Release.Namespace }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ $domain }}
    - "*.{{ $members }}.{{ $domain }}"
    {{- /* All possible members, so that scaling does not wait for a new certificate. */}}
    {{- range $i := until 5 }}
    - {{ $name }}-{{ $i }}.{{ $members }}
    {{- end }}
    {{- range .replicaSets }}
    {{- $name := include "quorate.name" . }}
    {{- $members := include "quorate.members" . }}
    - {{ $name }}
    - {{ $name }}.{{ .Release.Namespace }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ $domain }}
    - "*.{{ $members }}.{{ $domain }}"
    {{- range $i := until 5 }}
    - {{ $name }}-{{ $i }}.{{ $members }}
    {{- end }}
    {{- end }}
    {{- range .Values.tls.certManager.dnsNames }}
    - {{ . | quote }}
    {{- end }}
  ipAddresses: {{ prepend .Values.tls.certManager.ipAddresses "127.0.0.1" | toJson }}
  issuerRef: {{- toYaml $issuer | nindent 4 }}
{{- end }}
