# How command lines are read.
etcdctl foo
etcdctl pt a
etcdctl GET a
etcdctl memb list
etcdctl m list
etcdctl member li
[differs: an unknown subcommand fails] etcdctl member foo
etcdctl --foo get a
etcdctl --foo get
etcdctl get --foo
etcdctl get -z
etcdctl get a --limit
etcdctl get a --limit x
etcdctl get a --limit 99999999999999999999
etcdctl get a --limit 0x1
etcdctl get a --prefix=maybe
etcdctl get a -w
etcdctl get a --dial-timeout 5
etcdctl get a --command-timeout=-1x
etcdctl --=x get
etcdctl -wjson get a
etcdctl -w=json get a
etcdctl --write-out json get a
etcdctl get -w json --hex a
etcdctl txn --interactive=z
etcdctl version
etcdctl version -w json
[differs: etcdctl ignores arguments] etcdctl version x y
etcdctl options
[differs: an unknown topic fails] etcdctl help foo
etcdctl help get | sed -n '/^Usage/,$p'
etcdctl help
for c in get put del txn compaction lease 'lease grant' 'lease keep-alive' 'lease timetolive' watch; do etcdctl $c --help | sed -n '/^Usage/,$p'; done
for c in alarm defrag downgrade endpoint 'endpoint hashkv' member 'member add' move-leader; do etcdctl $c --help | sed -n '/^Usage/,$p'; done
for c in elect lock auth role 'role grant-permission' user 'user add' 'user passwd'; do etcdctl $c --help | sed -n '/^Usage/,$p'; done
for c in check 'check perf' 'check datascale' completion make-mirror options version; do etcdctl $c --help | sed -n '/^Usage/,$p'; done
ETCDCTL_WRITE_OUT=json etcdctl put a 1
ETCDCTL_WRITE_OUT=json ETCDCTL_HEX=true etcdctl member list
ETCDCTL_API=3 ETCDCTL_NONSENSE=1 etcdctl get a
ETCDCTL_PREFIX=true etcdctl get a
[differs: etcdctl ignores an invalid variable] ETCDCTL_COMMAND_TIMEOUT=nonsense etcdctl get a
[differs: most commands of etcdctl begin their time before they read the variable] ETCDCTL_COMMAND_TIMEOUT=-1s etcdctl get a --stream
ETCDCTL_COMMAND_TIMEOUT=-1s etcdctl snapshot save late.db
ETCDCTL_CLUSTER=true etcdctl endpoint health
ETCDCTL_WRITE_OUT= etcdctl get a
[differs: the error is a line of the log] ETCDCTL_USER=a:b etcdctl get a --user c:d
etcdctl get a --debug --hex 2>&1 | grep '^ETCDCTL_' | sort
etcdctl get a --cert ''
etcdctl get a --key ''
etcdctl get a --cacert ''
etcdctl get a --cert none.crt --key none.key
etcdctl get a --cacert none.crt
etcdctl get a --endpoints 127.0.0.1:1 --command-timeout 300ms
etcdctl get a --endpoints 127.0.0.1:1,$endpoint
etcdctl get a --endpoints 127.0.0.1:1 --endpoints $endpoint
etcdctl get a --endpoints http://$endpoint
etcdctl get a --discovery-srv none.invalid
etcdctl put a 123456789012345 --max-request-bytes 10
etcdctl get a --max-recv-bytes 10
head -c 2200000 /dev/zero | etcdctl put big
