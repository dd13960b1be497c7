# Roles, users, auth.
etcdctl role
etcdctl role add
etcdctl role add r1
etcdctl role add r1
etcdctl role add r2 -w json
etcdctl role add r3 -w fields
etcdctl role grant-permission r1
etcdctl role grant-permission r1 bad a
etcdctl role grant-permission r1 read a
etcdctl role grant-permission r1 READWRITE b c
etcdctl role grant-permission r1 write config/ --prefix
etcdctl role grant-permission r1 readwrite x --from-key
etcdctl role grant-permission r1 read y --from-key --prefix
etcdctl role grant-permission r1 read y z --prefix
etcdctl role grant-permission r1 read y z --from-key
etcdctl role grant-permission r2 read '' --prefix
etcdctl role grant-permission r3 read ''
etcdctl role get
etcdctl role get r1 -w *
etcdctl role get r2
etcdctl role get r3 -w fields
etcdctl role get nobody
etcdctl role list -w *
etcdctl role list x
etcdctl role revoke-permission r1
etcdctl role revoke-permission r1 a
etcdctl role revoke-permission r1 b c
etcdctl role revoke-permission r1 config/ --prefix
etcdctl role revoke-permission r1 x --from-key
etcdctl role revoke-permission r1 x
etcdctl role revoke-permission r2 '' --prefix -w json
etcdctl role delete
etcdctl role delete r3
etcdctl role delete r3
etcdctl user
etcdctl user add
etcdctl user add u1:secret
etcdctl user add u1:secret
etcdctl user add :secret
etcdctl user add u2 --new-user-password secret
etcdctl user add u3 --no-password -w json
lines secret | etcdctl user add u4 --interactive=false
lines secret secret | etcdctl user add u5 2>/dev/null
lines secret other | etcdctl user add u6 2>/dev/null
etcdctl user add u7 </dev/null 2>/dev/null
lines changed | etcdctl user passwd u4 --interactive=false
lines changed changed | etcdctl user passwd u4 2>/dev/null
lines x | etcdctl user passwd nobody --interactive=false
etcdctl user passwd
etcdctl user grant-role
etcdctl user grant-role u1 r1
etcdctl user grant-role u1 r2 -w fields
etcdctl user grant-role u1 nothing
etcdctl user grant-role nobody r1
etcdctl user get
etcdctl user get u1 -w *
etcdctl user get u1 --detail
etcdctl user get u2
etcdctl user get nobody
etcdctl user list -w *
etcdctl user list x
etcdctl user revoke-role u1
etcdctl user revoke-role u1 r2
etcdctl user revoke-role u1 r2
etcdctl user delete
etcdctl user delete u2
etcdctl user delete u2
etcdctl auth
etcdctl auth status -w *
etcdctl auth status x
etcdctl auth enable x
etcdctl auth enable
etcdctl auth disable
etcdctl get a --user u1:secret
etcdctl user add root:top
etcdctl auth enable
etcdctl get a
etcdctl put a 1 --user root:top
etcdctl --user=root --password=top put zz 1
etcdctl --user root:wrong get a
etcdctl --user nobody:x get a
lines top | etcdctl --user root get a 2>/dev/null
ETCDCTL_USER=root:top etcdctl get a
ETCDCTL_USER=root ETCDCTL_PASSWORD=top etcdctl get a
ETCDCTL_USER=root:top etcdctl role grant-permission r1 read a
etcdctl --user u1:secret get a
etcdctl --user u1:secret get zz
etcdctl --user u1:secret put a 2
etcdctl --user u1:secret member list
etcdctl --user u1:secret endpoint health
etcdctl endpoint health
etcdctl endpoint status --user u1:secret
etcdctl --user u1:secret auth disable
etcdctl --auth-jwt-token abc get a
etcdctl --user root:top user get root
etcdctl --user root:top role get root
etcdctl --user root:top auth status
etcdctl --user root:top auth disable
etcdctl auth status
