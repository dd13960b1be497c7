# Members, health, and how the cluster is found.
etcdctl member
etcdctl member list
etcdctl member list x
etcdctl -o json member list
etcdctl member add
etcdctl member add n2
etcdctl member add n2 http://127.0.0.1:1 x
etcdctl member add n2 127.0.0.1:1
etcdctl member add n2 foo
etcdctl member add n2 http://127.0.0.1
etcdctl member add n2 http://127.0.0.1:1/path
etcdctl member add n2 http://127.0.0.1:2380
etcdctl member remove
etcdctl member remove 1234
etcdctl member remove xyz
etcdctl member update
etcdctl member update b71f75320dc06a6c
etcdctl member update 1234 http://127.0.0.1:1
etcdctl member update xyz http://127.0.0.1:1
etcdctl member update 1234 foo
etcdctl cluster-health
[differs: etcdctl ignores arguments] etcdctl cluster-health x
[5 lines] etcdctl cluster-health --forever
[5 lines] etcdctl cluster-health -f
etcdctl --debug cluster-health
# Endpoints.
etcdctl set a 1
etcdctl --endpoints http://$endpoint get a
etcdctl --endpoints=http://$endpoint,http://127.0.0.1:1 --no-sync get a
etcdctl --endpoints=http://$endpoint/ --no-sync get a
etcdctl --endpoint http://$endpoint --endpoints '' get a
etcdctl --endpoints '' --peers http://$endpoint get a
etcdctl --endpoints '' -C http://$endpoint get a
env -u ETCDCTL_ENDPOINTS ETCDCTL_ENDPOINT=http://$endpoint etcdctl get a
env -u ETCDCTL_ENDPOINTS ETCDCTL_PEERS=http://$endpoint etcdctl get a
ETCDCTL_PEERS=http://127.0.0.1:1 etcdctl get a
[differs: an address needs no scheme] etcdctl --endpoints $endpoint get a
[differs: an address needs no scheme] etcdctl --endpoints localhost:${endpoint#*:} get a
[differs: the text of the error] etcdctl --endpoints ftp://$endpoint get a
etcdctl --endpoints http://127.0.0.1:1 get a
etcdctl --endpoints http://127.0.0.1:1 set a 2
etcdctl --endpoints http://127.0.0.1:1 --no-sync get a
etcdctl --endpoints http://127.0.0.1:1 --no-sync set a 2
etcdctl --endpoints http://127.0.0.1:1 --no-sync mk a 2
etcdctl --endpoints http://127.0.0.1:1 --no-sync rm a
etcdctl --endpoints http://127.0.0.1:1 --no-sync watch a
etcdctl --endpoints http://127.0.0.1:1 member list
etcdctl --endpoints http://127.0.0.1:1 --no-sync member list
etcdctl --endpoints http://127.0.0.1:1 --no-sync user list
etcdctl --endpoints http://127.0.0.1:1 --no-sync role list
etcdctl --endpoints http://127.0.0.1:1 --no-sync auth enable
etcdctl --endpoints http://127.0.0.1:1 cluster-health
# Times.
etcdctl --timeout 100s --total-timeout 100s get a
etcdctl --timeout 0 get a
etcdctl --total-timeout 0 get a
etcdctl --total-timeout 0 --no-sync get a
etcdctl --timeout x get a
etcdctl --timeout 5 get a
# What requests it makes.
etcdctl --debug get a
etcdctl --debug --no-sync get a
etcdctl --debug --no-sync ls -r --sort 'x y'
etcdctl --debug --no-sync set 'ä b!*()?#;,@&=+$' 'x y&"ä' --ttl 5000 --swap-with-value 'a=b*' --swap-with-index 3
etcdctl --debug --no-sync mk m 1
etcdctl --debug --no-sync mk --in-order q 1
etcdctl --debug --no-sync mkdir dir --ttl 5000
etcdctl --debug --no-sync rm --with-value x --with-index 7 -r --dir m
etcdctl --debug --no-sync watch a --after-index 2
[differs: endpoints are printed once] etcdctl --debug user list
[differs: endpoints are printed once] etcdctl --debug user grant x --roles y
etcdctl --debug member list
# Changes of the membership, which take an index in etcd.
etcdctl member update $(etcdctl member list | cut -d: -f1) http://127.0.0.1:2380,http://127.0.0.1:1
etcdctl member list
# The new member takes the majority, so nothing works afterwards. Members are listed by their ids, which are random.
etcdctl member add n2 http://127.0.0.1:3 | tr '",' '\n\n' | sort
