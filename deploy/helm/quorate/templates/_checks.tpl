{{/* Refuses values that contradict each other or the running cluster. values.schema.json checks each value alone. */}}

{{- define "quorate.check" -}}
{{- $v := .Values -}}
{{- $name := include "quorate.name" . -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$" $name) -}}
{{- fail (printf "the name %q must begin with a letter, and have at most 52 letters, digits and hyphens: set fullnameOverride" $name) -}}
{{- end -}}

{{- if regexMatch "(:[^/]*|@.*)$" $v.image.repository -}}
{{- fail "image.repository ends with a tag or a digest, which belongs into a value of its own, such as image.tag" -}}
{{- end -}}

{{- with (($v.resources).limits).memory -}}
{{- $limit := include "quorate.bytes" . | float64 -}}
{{- if lt $limit 268435456.0 }}{{ fail "resources.limits.memory must be at least 256Mi" }}{{ end -}}
{{- $request := ($v.resources.requests).memory | default 0 -}}
{{- if lt $limit (include "quorate.bytes" $request | float64) -}}
{{- fail (printf "resources.limits.memory is below the request of %v: lower resources.requests.memory too" $request) -}}
{{- end -}}
{{- end -}}

{{- $durations := dict "compaction.retention" $v.compaction.retention -}}
{{- range list "interval" "snapshotInterval" "retention" "verifyInterval" -}}
{{- $given := get $v.backup . | toString -}}
{{- if regexMatch "^[1-9][0-9]*$" $given }}{{ fail (printf "backup.%s needs a unit, as in 30s, 5m or 6h" .) }}{{ end -}}
{{- $_ := set $durations (print "backup." .) $given -}}
{{- end -}}
{{- range $key, $given := $durations -}}
{{- if and (kindIs "string" $given) (not (regexMatch "^([0-9]*|([0-9]+([.][0-9]+)?(ms|s|m|h))+)$" $given)) -}}
{{- fail (printf "%s is %q, but the units are ms, s, m and h: a week is 168h" $key $given) -}}
{{- end -}}
{{- end -}}

{{- if and (not $v.tls.enabled) (or $v.tls.certManager.enabled $v.tls.secretName $v.tls.peerSecretName) -}}
{{- fail "tls has a Secret or cert-manager, but tls.enabled is false" -}}
{{- end -}}

{{- if and $v.tls.enabled (or $v.tls.custom.clients $v.tls.custom.peers) -}}
{{- fail "set either tls.enabled or tls.custom" -}}
{{- end -}}

{{- if and $v.auth.existing (or $v.auth.users $v.auth.roles) -}}
{{- fail "auth has users or roles, but with auth.existing no Job creates them" -}}
{{- end -}}
{{- if and $v.auth.enabled (not $v.auth.rootPasswordSecret.name) -}}
{{- fail "auth.enabled needs auth.rootPasswordSecret.name: kubectl create secret generic NAME --from-file=password=FILE" -}}
{{- end -}}
{{- if and (not $v.auth.enabled) (or $v.auth.users $v.auth.roles $v.auth.rootPasswordSecret.name) -}}
{{- fail "auth has a password, users or roles, but auth.enabled is false, so everybody could do everything" -}}
{{- end -}}
{{- $roles := list "root" -}}
{{- range $v.auth.roles -}}
{{- if has .name $roles }}{{ fail (printf "auth.roles has the role %q twice, or it is built in" .name) }}{{ end -}}
{{- $roles = append $roles .name -}}
{{- end -}}
{{- $users := list "root" -}}
{{- range $user := $v.auth.users -}}
{{- if has .name $users }}{{ fail (printf "auth.users has the user %q twice, or it is built in" .name) }}{{ end -}}
{{- $users = append $users .name -}}
{{- range .roles -}}
{{- if not (has . $roles) }}{{ fail (printf "the user %q has the role %q, which is not in auth.roles" $user.name .) }}{{ end -}}
{{- end -}}
{{- if not (or .passwordSecret (and $v.tls.enabled $v.tls.clientCertAuth) $v.tls.custom.clients) -}}
{{- fail (printf "the user %q cannot log in: it needs a passwordSecret, or TLS with tls.clientCertAuth" .name) -}}
{{- end -}}
{{- end -}}

{{- if and (eq $v.compaction.mode "revision") (kindIs "string" $v.compaction.retention) (not (regexMatch "^[0-9]+$" (toString $v.compaction.retention))) -}}
{{- fail "with compaction.mode \"revision\", compaction.retention must be a number of revisions" -}}
{{- end -}}

{{- if and $v.monitoring.podMonitor.enabled $v.monitoring.serviceMonitor.enabled -}}
{{- fail "enable only one of monitoring.podMonitor and monitoring.serviceMonitor, or each member is scraped twice" -}}
{{- end -}}
{{- if and $v.monitoring.serviceMonitor.enabled $v.service.existing -}}
{{- fail "monitoring.serviceMonitor needs the chart's own Services: with service.existing, use monitoring.podMonitor" -}}
{{- end -}}

{{- if and (or $v.takeover.enabled $v.takeover.revert) (not (and $v.takeover.podTemplate $v.takeover.etcdVersion)) -}}
{{- fail "takeover needs the values that `quoratectl migrate statefulset` prints, which also keep the old compaction and quota: pass that file with -f" -}}
{{- end -}}
{{- if and (or $v.takeover.enabled $v.takeover.revert) $v.backup.restoreTo -}}
{{- fail "backup.restoreTo would fill empty volumes, so it needs takeover.enabled=false" -}}
{{- end -}}

{{- if hasPrefix "/" $v.backup.to -}}
{{- $isMounted := false -}}
{{- range $v.extraVolumeMounts -}}
{{- if hasPrefix (printf "%s/" (trimSuffix "/" .mountPath)) (printf "%s/" $v.backup.to) }}{{ $isMounted = true }}{{ end -}}
{{- end -}}
{{- if not $isMounted }}{{ fail (printf "backup.to is the folder %s, which is in none of extraVolumeMounts" $v.backup.to) }}{{ end -}}
{{- else if and (hasPrefix "s3://" $v.backup.to) (not (or $v.backup.credentialsSecret $v.serviceAccount.name (and $v.serviceAccount.create $v.serviceAccount.annotations) $v.extraEnv $v.extraArgs)) -}}
{{- fail "backup.to is a bucket, so it needs backup.credentialsSecret, with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For a role of the pod or the node, set serviceAccount.name or serviceAccount.annotations" -}}
{{- end -}}

{{- $point := include "quorate.restorePoint" . -}}
{{- if and $point (not $v.backup.to) }}{{ fail "backup.restoreTo needs backup.to, which it restores from" }}{{ end -}}
{{- if not (regexMatch "^(|latest|[1-9][0-9]*|[0-9]{4}-(0[1-9]|1[0-2])-([0-2][0-9]|3[01])[T ]([01][0-9]|2[0-3]):[0-5][0-9:.]+ ?(Z|UTC|[+-][0-9:]+))$" $point) -}}
{{- fail (printf "backup.restoreTo is %q, but must be a time with a zone such as 2026-03-01T14:30:00Z, a revision, or latest" $point) -}}
{{- end -}}
{{- range concat $v.extraContainers $v.extraInitContainers -}}
{{- if has .name (list "quorate" "restore") }}{{ fail (printf "an extra container has the name %s, which the chart uses" .name) }}{{ end -}}
{{- end -}}

{{- /* The server refuses a flag beside its variable. */ -}}
{{- $env := include "quorate.memberEnv" . -}}
{{- range $v.extraEnv -}}
{{- $pattern := regexReplaceAll "^(ETCD|QUORATE)_" (regexQuoteMeta .name) "(ETCD|QUORATE)_" -}}
{{- if gt (len (regexFindAll (printf "name: %s\\b" $pattern) $env -1)) 1 -}}
{{- fail (printf "extraEnv has %s, which the chart or extraEnv sets already" .name) -}}
{{- end -}}
{{- end -}}
{{- range $v.extraArgs -}}
{{- if regexMatch "^-[^= ]* " . }}{{ fail (printf "extraArgs has %q: join a flag and its value with =" .) }}{{ end -}}
{{- $flag := splitList "=" . | first | trimAll "-" -}}
{{- if or (has $flag (list "name" "data-dir" "config-file")) (regexMatch (printf "name: (ETCD|QUORATE)_%s\\b" (upper $flag | replace "-" "_" | regexQuoteMeta)) $env) -}}
{{- fail (printf "extraArgs has --%s, which conflicts with what the chart or extraEnv sets" $flag) -}}
{{- end -}}
{{- end -}}

{{- /* A takeover may have added this flag. */ -}}
{{- $walDir := printf "--wal-dir=%s/wal" (include "quorate.dataDir" .) -}}
{{- if and $v.backup.restoreTo (has $walDir $v.extraArgs) -}}
{{- fail "backup.restoreTo puts the log in its default place: remove --wal-dir from extraArgs and takeover.podTemplate" -}}
{{- end -}}

{{- /* etcd begins a new log over its old database if it looks in the wrong place. */ -}}
{{- $isMoving := or $v.takeover.enabled $v.takeover.revert -}}
{{- $hadWalDir := eq "true" (include "quorate.hasSeparateLog" ($v.takeover.podTemplate | default dict)) -}}
{{- if and $isMoving (ne $hadWalDir (has $walDir $v.extraArgs)) -}}
{{- fail "extraArgs and takeover.podTemplate must both have --wal-dir, or neither, because etcd would not find its log. After a restore, remove it from both" -}}
{{- end -}}

{{- /* With another path, the members would start empty or replace themselves. Only a takeover is safe from that. */ -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $livePod := dig "spec" "template" dict $live -}}
{{- $hasWalDir := eq "true" (include "quorate.hasSeparateLog" $livePod) -}}
{{- if and $live $hadWalDir (has $walDir $v.extraArgs) (not $hasWalDir) -}}
{{- fail "the members keep their logs in the default place, as after a restore: remove --wal-dir from extraArgs and takeover.podTemplate" -}}
{{- end -}}
{{- range dig "spec" "containers" list $livePod -}}
{{- if and (or (has $walDir (.args | default list)) (and $isMoving $hasWalDir)) (not (or (has $walDir $v.extraArgs) $v.backup.restoreTo)) -}}
{{- fail (printf "extraArgs must keep %s, because the members would not find their logs" $walDir) -}}
{{- end -}}
{{- if and (eq .name "quorate") (not $v.takeover.enabled) -}}
{{- if not (has (print "--data-dir=" (include "quorate.dataDir" $)) .args) -}}
{{- fail "persistence.path cannot be changed, because the members would not find their data" -}}
{{- end -}}
{{- $hasMoved := and (dig "status" "updatedReplicas" 0 $live) (dig "status" "readyReplicas" 0 $live) -}}
{{- if and (has "--require-data" .args) (eq (int $v.replicaCount) 1) (not (or $hasMoved $v.takeover.revert $v.skipQuorumCheck)) -}}
{{- fail "the only member is not ready, and might start empty without takeover.enabled: fix it first" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* Without the values of a takeover, the name changes, and Helm would replace the cluster with an empty one. */ -}}
{{- if and .Release.IsUpgrade (not $live) -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
{{- if and (eq (dig "metadata" "labels" "quorate-chart" "" .) $.Chart.Name) (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name) -}}
{{- fail (printf "this upgrade would delete the StatefulSet %s: pass the values of its takeover, which `helm get values %s -o yaml` prints" .metadata.name $.Release.Name) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- if and $v.takeover.revert $v.takeover.replicaCount (ne (int $v.takeover.replicaCount) (int $v.replicaCount)) -}}
{{- fail (printf "the old pods were %d: scale to that number before takeover.revert" (int $v.takeover.replicaCount)) -}}
{{- end -}}

{{- if and $v.takeover.enabled (not (lookup "v1" "ConfigMap" .Release.Namespace $name)) -}}
{{- $marks := dig "metadata" "annotations" dict (lookup "v1" "Service" .Release.Namespace (include "quorate.members" .)) -}}
{{- if and (get $marks "meta.helm.sh/release-name") (ne (get $marks "helm.sh/resource-policy") "keep") -}}
{{- fail (printf "the release %s would delete the Services and Secrets that the members need: detach etcd from it first" (get $marks "meta.helm.sh/release-name")) -}}
{{- end -}}
{{- end -}}

{{- with lookup "v1" "ConfigMap" .Release.Namespace $name -}}
{{- $before := dig "data" "initial-cluster" "" . -}}
{{- if and $before (not (contains (printf "=%s://" (include "quorate.peerScheme" $)) $before)) -}}
{{- fail "tls.enabled cannot be changed, because the members know each other by their URLs: restore a backup into a new release" -}}
{{- end -}}
{{- if and $before (ne (splitList "," $before | first) (include "quorate.initialCluster" $ | splitList "," | first)) -}}
{{- fail "peerDomain and service.headlessName cannot be changed, because the members know each other by their URLs" -}}
{{- end -}}
{{- if and $before (or $v.takeover.enabled $v.takeover.revert) (ne (int $v.replicaCount) (len (splitList "," $before))) -}}
{{- fail "replicaCount cannot be changed during a takeover: set takeover.enabled=false first" -}}
{{- end -}}
{{- if and $point (ne (include "quorate.restoreRequest" $) (dig "data" "restored-to" "" .)) -}}
{{- fail "backup.restoreTo does not replace the data of an installed release: uninstall it, and install one on new volumes. To change backup.to, remove backup.restoreTo" -}}
{{- end -}}
{{- if and $before (not $v.replaceLostMembers) (gt (int $v.replicaCount) (len (splitList "," $before))) -}}
{{- fail "a higher replicaCount needs replaceLostMembers, because new members add themselves" -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The number of bytes in a quantity of Kubernetes, such as 512Mi. */}}
{{- define "quorate.bytes" -}}
{{- $units := dict "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $unit := regexFind "[A-Za-z]+$" (toString .) -}}
{{- mulf (trimSuffix $unit (toString .)) (get $units $unit | default 1) -}}
{{- end }}

{{/* Whether a pod template keeps the log in a folder wal outside member. rollback-target.ts has the same pattern. */}}
{{- define "quorate.hasSeparateLog" -}}
{{- $found := regexFind `(-wal-dir|ETCD_WAL_DIR(","value":)?)[=", \\]+[^" ]*/wal\b` (dig "spec" "containers" list . | toJson) -}}
{{- and (ne $found "") (not (hasSuffix "/member/wal" $found)) -}}
{{- end -}}
