{{/* One line for each reason why the quota rules will not apply. It covers what the schema accepts and src/quotas/rules.ts rejects. */}}
{{- define "quorate.quotaWarnings" -}}
{{- $rules := .Values.quotas.rules -}}
{{- if and $rules (not .Values.quotas.enabled) }}
WARNING: quotas.rules are ignored, because quotas.enabled is false.
{{- end }}
{{- $faults := list -}}
{{- if ge (len (toYaml (dict "rules" $rules))) 262144 -}}
{{- $faults = append $faults "they are larger than 256 KiB" -}}
{{- end -}}
{{- range $at, $rule := $rules -}}
{{- range include "quorate.quotaFaults" $rule | splitList "\n" | compact | uniq -}}
{{- $faults = append $faults (printf "in rule %d, %s" (add1 $at) .) -}}
{{- end -}}
{{- end -}}
{{- range $faults }}
WARNING: The members will reject all of quotas.rules: {{ . }}.
{{- end }}
{{- end -}}

{{- define "quorate.quotaFaults" -}}
{{- $prefix := .prefix | default .eachChildOf | default "" -}}
{{- range concat (list $prefix (.user | default "")) (.exemptUpdates | default list) }}
{{- if gt (len .) 1024 }}
a name is longer than 1024 bytes
{{- else if regexMatch `^[\s\v\p{Z}\x{feff}]` . }}
a name begins with a space
{{- end }}
{{- end }}
{{- range .exemptUpdates }}
{{- if and $prefix (or (hasPrefix $prefix .) (and (hasSuffix "/" $prefix) (hasPrefix "/" .))) }}
exemptUpdates takes what follows the tenant's prefix, such as leases/
{{- end }}
{{- end }}
{{- if and .except (not (or .eachChildOf .eachUser)) }}
only eachChildOf and eachUser take except
{{- end }}
{{- $units := dict "" 1 "k" 1e3 "m" 1e6 "g" 1e9 "t" 1e12 "ki" 1024 "mi" 1048576 "gi" 1073741824 "ti" 1099511627776 -}}
{{- range $limit, $value := pick . "liveBytes" "keys" "bytesPerSecond" "requestsPerSecond" "leases" "watches" }}
{{- $amount := 0.0 -}}
{{- if not (kindIs "string" $value) -}}
{{- $amount = float64 $value -}}
{{- else if regexMatch `(?i)^(\d+( ?b)?|\d+(\.\d+)? ?[kmgt]i?b?)$` $value -}}
{{- $amount = mulf (regexFind `^[\d.]+` $value) (get $units (regexFind "[kmgt]i?" (lower $value))) -}}
{{- end -}}
{{- if or (lt $amount 0.5) (ge $amount 9007199254740992.0) }}
{{ $limit }} is not a valid amount
{{- end }}
{{- end }}
{{- end -}}
