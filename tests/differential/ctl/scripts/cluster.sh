# The members and their state.
etcdctl put a 1
etcdctl endpoint
etcdctl endpoint health -w *
etcdctl endpoint health --cluster
etcdctl endpoint status -w *
etcdctl endpoint status --cluster -w json
etcdctl endpoint --cluster status --hex -w fields
etcdctl endpoint hashkv -w *
etcdctl endpoint hashkv --rev 1 -w json
etcdctl endpoint hashkv --rev 99
etcdctl endpoint status --endpoints 127.0.0.1:1 --command-timeout 500ms
etcdctl endpoint health --endpoints 127.0.0.1:1,$endpoint --command-timeout 20s
etcdctl endpoint hashkv --endpoints 127.0.0.1:1 --command-timeout 500ms
etcdctl alarm list -w *
etcdctl alarm disarm -w simple
etcdctl alarm disarm -w json
etcdctl alarm disarm -w fields
etcdctl alarm list x
etcdctl alarm disarm x
etcdctl defrag
etcdctl defrag --cluster
etcdctl defrag --endpoints 127.0.0.1:1 --command-timeout 500ms
etcdctl member
etcdctl member list -w *
etcdctl member list --hex -w json
etcdctl member list --hex -w fields
etcdctl member list --consistency s
[differs: etcdctl names the value of another flag] etcdctl member list --consistency x
etcdctl member add
etcdctl member add m2
etcdctl member add m2 http://b.test:2380
etcdctl member add m2 --peer-urls=b.test
etcdctl member add m2 --peer-urls=http://b.test:2380 --learner
etcdctl member add m3 --peer-urls=http://c.test:2380 --learner
etcdctl member list
etcdctl member promote $member
etcdctl member update $member
etcdctl member update $member --peer-urls=http://b.test:2381
etcdctl member update $member --peer-urls=http://b.test:2382,http://b.test:2383 -w json
etcdctl member update $member --peer-urls=http://b.test:2384 -w json --hex
etcdctl member list --hex -w json
etcdctl member remove
etcdctl member remove zz
etcdctl member remove 123
etcdctl member remove $member
etcdctl member add m3 --peer-urls=http://c.test:2380 --learner -w json --hex
etcdctl move-leader
etcdctl move-leader zz
etcdctl move-leader 123
etcdctl move-leader 123 --endpoints 127.0.0.1:1 --command-timeout 500ms
etcdctl downgrade
etcdctl downgrade validate
etcdctl downgrade validate 3.6 3.5
etcdctl downgrade validate ''
etcdctl downgrade validate 3.6
etcdctl downgrade validate 3.6 -w json
etcdctl downgrade validate 3.6 -w fields
etcdctl downgrade validate 3.5
etcdctl downgrade validate x
etcdctl downgrade enable
etcdctl downgrade cancel
etcdctl downgrade enable 3.6
etcdctl downgrade enable 3.6
etcdctl downgrade cancel -w simple
etcdctl compaction
etcdctl compaction x
etcdctl compaction 99
etcdctl compaction 2
etcdctl compaction 2
etcdctl put a 2
etcdctl put a 3
etcdctl compaction 3 --physical
etcdctl get a --rev 2
