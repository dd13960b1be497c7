{{/*
Who may reach the ports. A new cluster is closed by default. Any other may have clients or members that the chart does
not know of, so it stays as it was until the values say otherwise.
*/}}

{{/* Whether this installs a cluster that never ran: no upgrade, restore or takeover, and no volume of an earlier release. */}}
{{- define "quorate.isNew" -}}
{{- $v := .Values -}}
{{- if and .Release.IsInstall (not (or $v.backup.restoreTo $v.takeover.podTemplate)) -}}
{{- $name := include "quorate.name" . -}}
{{- $hasRun := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- range $i := until (int $v.replicaCount) -}}
{{- $claim := printf "%s-%s-%d" (include "quorate.claim" $) $name $i -}}
{{- $found := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim -}}
{{- /* A StatefulSet labels its claims with its selector. An operator's own claim may be empty. */ -}}
{{- $labels := dig "metadata" "labels" dict $found -}}
{{- range $key, $value := include "quorate.selector" $ | fromYaml }}{{ if eq (get $labels $key) $value }}{{ $hasRun = true }}{{ end }}{{ end -}}
{{- end -}}
{{- if not $hasRun }}true{{ end -}}
{{- end -}}
{{- end }}

{{- define "quorate.needsLogin" -}}
{{- if or .Values.auth.enabled (and .Values.tls.enabled .Values.tls.clientCertAuth) }}true{{ end -}}
{{- end }}

{{- define "quorate.policyName" -}}
{{ include "quorate.name" . }}-ports
{{- end }}

{{/*
The state of the NetworkPolicy, which the ConfigMap records for the next upgrade:

    requested   the values ask for it
    kept        no value records it, so it outlives the release, as the volumes do, and a restore finds it
    released    it was kept, so Helm would not delete it. It selects no pod, and the next upgrade deletes it
    (empty)     there is none
*/}}
{{- define "quorate.policyState" -}}
{{- $own := .Values.networkPolicy -}}
{{- $enabled := toString $own.enabled -}}
{{- $before := dig "data" "network-policy" "" (lookup "v1" "ConfigMap" .Release.Namespace (include "quorate.name" .)) -}}
{{- if eq $enabled "false" -}}
{{- if eq $before "kept" }}released{{ end -}}
{{- else if or (eq $enabled "true") $own.clientsFrom $own.peersFrom -}}
requested
{{- else if has $before (list "requested" "kept") -}}
kept
{{- else if and .Release.IsInstall (not .Values.takeover.podTemplate) -}}
{{- with lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace (include "quorate.policyName" .) -}}
{{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name }}kept{{ end -}}
{{- else -}}
{{- if include "quorate.isNew" . }}kept{{ end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Says why a user's certificate would be accepted at the peer port, and what to do. Empty if it would not. */}}
{{- define "quorate.peerCertificateError" -}}
{{- $tls := .Values.tls -}}
{{- if and $tls.enabled (include "quorate.needsLogin" .) -}}
{{- $issued := ternary (include "quorate.commonName" .) "" (and (not (empty $tls.certManager.enabled)) (empty $tls.peerSecretName)) -}}
{{- $allowed := $tls.peerCommonName | default $issued -}}
{{- $hasOwnRule := regexMatch "(?i)peer.cert.allowed.(cn|hostname)" (toJson (list .Values.extraArgs .Values.extraEnv)) -}}
{{- $remedy := "set tls.peerCommonName to the common name of the members' certificate" -}}
{{- if $allowed -}}
{{- range .Values.auth.users -}}
{{- if and (has .name (splitList "," $allowed)) (not (has "root" (.roles | default list))) -}}
the user {{ quote .name }} has the members' common name, so its certificate opens the peer port, which serves all data: rename one of them
{{- end -}}
{{- end -}}
{{- else if $hasOwnRule -}}
{{- else if has ($tls.peerSecretName | default "") (list "" (include "quorate.tlsSecret" .)) -}}
any client's certificate opens the peer port, which serves all data: {{ $remedy }}
{{- else -}}
{{- $clientCa := dig "data" "ca.crt" "" (lookup "v1" "Secret" .Release.Namespace (include "quorate.tlsSecret" .)) -}}
{{- if and $clientCa (eq $clientCa (dig "data" "ca.crt" "" (lookup "v1" "Secret" .Release.Namespace $tls.peerSecretName))) -}}
both Secrets have the same ca.crt, so any client's certificate opens the peer port, which serves all data: {{ $remedy }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "quorate.checkAccess" -}}
{{- $own := .Values.networkPolicy -}}
{{- if and (eq (toString $own.enabled) "false") (or $own.clientsFrom $own.peersFrom) -}}
{{- fail "networkPolicy has clientsFrom or peersFrom, but networkPolicy.enabled is false" -}}
{{- end -}}
{{- with include "quorate.peerCertificateError" . }}{{ if include "quorate.isNew" $ }}{{ fail . }}{{ end }}{{ end -}}
{{- end }}

{{- define "quorate.accessNotes" -}}
{{- $v := .Values -}}
{{- $needsLogin := include "quorate.needsLogin" . -}}
{{- if has (include "quorate.policyState" .) (list "requested" "kept") }}

The NetworkPolicy {{ include "quorate.policyName" . }} lets only members{{ if $v.networkPolicy.peersFrom }} and networkPolicy.peersFrom{{ end }} reach the peer port, if your network plugin enforces policies.
{{- if or $v.networkPolicy.clientsFrom (not $needsLogin) }} Clients must run in the namespace {{ .Release.Namespace }}, or be listed in networkPolicy.clientsFrom{{ if ne $v.service.type "ClusterIP" }}, even those that come through the {{ $v.service.type }}{{ end }}.{{ end }}
{{- else }}

WARNING: The chart does not limit who reaches the ports. To close them, upgrade with networkPolicy.enabled=true. First list members outside this release in networkPolicy.peersFrom{{ if not $needsLogin }}, and clients outside the namespace {{ .Release.Namespace }} in networkPolicy.clientsFrom{{ end }}.
{{- end }}
{{- if or $v.tls.custom.clients $v.tls.custom.peers }}

The chart does not check the TLS settings of tls.custom.
{{- else if not $needsLogin }}

WARNING: Every pod that reaches the Service can read and change all keys. See the values tls and auth.
{{- else if not $v.tls.enabled }}

WARNING: Without TLS, passwords travel in plain text, and whoever reaches the peer port can bypass them. See the value tls.
{{- end }}
{{- with include "quorate.peerCertificateError" . }}

WARNING: {{ substr 0 1 . | upper }}{{ substr 1 -1 . }}.
{{- end }}
{{- end }}
