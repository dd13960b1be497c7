# Locks and elections.
etcdctl lock
etcdctl lock jobs -- sh -c 'etcdctl get --prefix jobs --keys-only | cut -c1-5; exit 7'
etcdctl lock jobs -- sh -c 'echo "$ETCD_LOCK_KEY" | cut -c1-5; test "$ETCD_LOCK_REV" -gt 1'
etcdctl lock jobs no-such-program
etcdctl lock jobs --ttl x
[2 lines] etcdctl lock jobs
[1 line] etcdctl lock jobs -w json | sed -u 's/"key":"[^"]*"/KEY/; s/"\(lease\|revision\|count\|[a-z]*_revision\)":[0-9]*/\1/g'
etcdctl get --prefix jobs
etcdctl elect
etcdctl elect boss
etcdctl elect boss ada -l
etcdctl elect boss ada extra
[2 lines] etcdctl elect boss ada | sed -u 's/[0-9a-f]\{14,16\}$/ID/'
etcdctl get --prefix boss
etcdctl put boss/1 ada --lease=$(etcdctl lease grant 600 | cut -d" " -f2)
[2 lines] etcdctl elect boss --listen
[2 lines] etcdctl elect boss -l --hex
