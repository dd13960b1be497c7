#!/usr/bin/env bash
# Debian's etcdctl against one endpoint: put, get, delete, watch, lease, lock, election, transaction. Prints one line
# per check and stops at the first failure.
set -euo pipefail
export ETCDCTL_API=3
ENDPOINT=${ENDPOINT:-127.0.0.1:2379}
# The timeouts are long because the machine may be busy.
ctl() { etcdctl --endpoints="$ENDPOINT" --dial-timeout=1m --command-timeout=2m "$@"; }
# lines N FILE waits until the file has N lines.
lines() { for _ in {1..1200}; do [ "$(wc -l <"$2")" -ge "$1" ] && return; sleep 0.1; done; echo "FAILED etcdctl: $2 has fewer than $1 lines" >&2; exit 1; }
# has TEXT checks that standard input contains the text. It reads all of the input, because grep -q would exit early and
# make the writer fail.
has() { case "$(cat)" in *"$1"*) ;; *) return 1 ;; esac; }
passed=0
ok() { echo "ok etcdctl $1"; passed=$((passed + 1)); }
same() { [ "$1" = "$2" ] || { echo "FAILED etcdctl: expected '$2', got '$1'" >&2; exit 1; }; }
work=$(mktemp -d); trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT

same "$(ctl put ctl/a 1)" OK
same "$(ctl get ctl/a --print-value-only)" 1
ctl put ctl/b 2 >/dev/null
same "$(ctl get --prefix ctl/ --keys-only | grep -c ctl)" 2
same "$(ctl get --prefix ctl/ --order DESCEND --sort-by KEY --print-value-only | sed -n 1p)" 2
same "$(ctl del --prefix ctl/)" 2
same "$(ctl get ctl/a)" ""
ok "put, get, del"

# The watch starts at the next revision, so it does not matter when it is established.
next=$(($(ctl get x -w json | sed 's/.*"revision":\([0-9]*\).*/\1/') + 1))
etcdctl --endpoints="$ENDPOINT" watch --prefix ctl/w --rev="$next" >"$work/watch" & watch=$!
ctl put ctl/w1 x >/dev/null; ctl del ctl/w1 >/dev/null
lines 6 "$work/watch"
kill $watch; wait $watch || true
same "$(tr '\n' ' ' <"$work/watch")" "PUT ctl/w1 x DELETE ctl/w1  "
ok watch

lease=$(ctl lease grant 1000 | awk '{print $2}')
ctl put --lease="$lease" ctl/l leased >/dev/null
same "$(ctl lease timetolive "$lease" --keys | sed 's/remaining([0-9]*s)/remaining/')" "lease $lease granted with TTL(1000s), remaining, attached keys([ctl/l])"
same "$(ctl lease keep-alive --once "$lease")" "lease $lease keepalived with TTL(1000)"
ctl lease list | has "$lease"
same "$(ctl lease revoke "$lease")" "lease $lease revoked"
same "$(ctl get ctl/l)" ""
ok lease

ctl put ctl/t 1 >/dev/null
same "$(printf 'value("ctl/t") = "1"\n\nput ctl/t 2\nget ctl/t\n\nget ctl/t\n\n' | ctl txn | tr '\n' ' ')" "SUCCESS  OK  ctl/t 2 "
same "$(printf 'mod("ctl/t") = "0"\n\nput ctl/t 3\n\nget ctl/t\n\n' | ctl txn | tr '\n' ' ')" "FAILURE  ctl/t 2 "
ok txn

same "$(ctl lock ctl/lock --ttl=600 echo locked)" locked
ok lock

etcdctl --endpoints="$ENDPOINT" elect ctl/election me >"$work/elect" & elect=$!
lines 2 "$work/elect"
etcdctl --endpoints="$ENDPOINT" elect -l ctl/election >"$work/leader" & leader=$!
lines 2 "$work/leader"
kill $leader; wait $leader || true
same "$(sed -n '1,2p' "$work/leader")" "$(sed -n '1,2p' "$work/elect")"
same "$(sed -n '2p' "$work/leader")" me
kill $elect; wait $elect || true
ok elect

ctl endpoint health 2>&1 | has "is healthy"
ctl endpoint status -w json | has '"version":"3.7.5"'
ctl endpoint hashkv -w json | has '"hash":'
ctl member list | has started
revision=$(ctl get x -w json | sed 's/.*"revision":\([0-9]*\).*/\1/')
same "$(ctl compact "$revision")" "compacted revision $revision"
same "$(ctl defrag)" "Finished defragmenting etcd member[$ENDPOINT]"
same "$(ctl alarm list)" ""
ok "endpoint, member, compact, defrag, alarm"

{ ctl put "" x 2>&1 || true; } | has "key is not provided"
{ ctl get x --rev 999999999 2>&1 || true; } | has "required revision is a future revision"
ok refusals
echo "etcdctl: $passed passed, 0 failed"
