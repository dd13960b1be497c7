{{/*
Gives missing maps and lists their defaults. Helm deletes a key whose entries are all commented out, and
`--reuse-values` lacks the keys that are new in this version. Every template calls this first.
*/}}
{{- define "quorate.defaults" -}}
{{- $defaults := .Files.Get "files/defaults.yaml" | fromYaml -}}
{{- /* For these, null means "leave it out". */ -}}
{{- $defaults = omit $defaults "resources" "podSecurityContext" "securityContext" "startupProbe" "livenessProbe" "readinessProbe" -}}
{{- include "quorate.fill" (list .Values $defaults) -}}
{{- include "quorate.deriveReplicas" . -}}
{{- end }}

{{- define "quorate.fill" -}}
{{- $values := first . -}}
{{- range $key, $default := last . -}}
{{- if and (has (kindOf $default) (list "map" "slice")) (not (get $values $key)) -}}
{{- $_ := set $values $key $default -}}
{{- else if kindIs "map" $default -}}
{{- include "quorate.fill" (list (get $values $key) $default) -}}
{{- end -}}
{{- end -}}
{{- end }}
