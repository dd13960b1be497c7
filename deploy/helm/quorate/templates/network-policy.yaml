{{- include "quorate.defaults" . -}}
{{- $state := include "quorate.policyState" . -}}
{{- $own := .Values.networkPolicy -}}
{{- $sets := prepend .replicaSets . -}}
{{- if eq $state "released" }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "quorate.policyName" . }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: { quorate-policy: released }
  policyTypes: [Ingress]
{{- else if $state }}
{{- range $sets }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "quorate.policyName" . }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
  {{- if and (eq $state "kept") (not .voters) }}
  annotations:
    helm.sh/resource-policy: keep
  {{- end }}
spec:
  podSelector:
    matchLabels: {{- include "quorate.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The peer port serves all data, and checks no user.
    - ports: [{ protocol: TCP, port: 2380 }]
      from:
        {{- range $sets }}
        - podSelector:
            matchLabels: {{- include "quorate.selector" . | nindent 14 }}
        {{- end }}
        {{- with $own.peersFrom }}{{ toYaml . | nindent 8 }}{{ end }}
    - ports: [{ protocol: TCP, port: 2379 }]
      {{- if or $own.clientsFrom (not (include "quorate.needsLogin" .)) }}
      from:
        # Every pod of this namespace.
        - podSelector: {}
        {{- with $own.clientsFrom }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- end }}
    # Metrics, probes and sidecars.
    - ports:
        - { protocol: TCP, port: 2381 }
        {{- range concat .Values.extraContainers .Values.extraInitContainers }}
        {{- range .ports }}
        - { protocol: {{ .protocol | default "TCP" }}, port: {{ int .containerPort }} }
        {{- end }}
        {{- end }}
{{- end }}
{{- end }}
