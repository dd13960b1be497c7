# Watches.
etcdctl put a 1
etcdctl put a 2
etcdctl put b 3
etcdctl del a
etcdctl put config/x $'new\nline'
etcdctl watch
etcdctl watch --rev 1
etcdctl watch a b --prefix
etcdctl watch a --
[9 lines] etcdctl watch a --rev 1
[13 lines] etcdctl watch a --rev 1 --prev-kv
[9 lines] etcdctl watch a --rev 1 --hex
[1 line] etcdctl watch a --rev 1 --prev-kv -w json
[25 lines] etcdctl watch a --rev 1 -w fields
[12 lines] etcdctl watch a c --rev 1
[15 lines] etcdctl watch --prefix '' --rev 1
[differs: etcdctl ignores the range end and what follows] [3 lines] etcdctl watch b --rev 1 extra words
[3 lines] ETCDCTL_WATCH_KEY=b etcdctl watch --rev 1
[12 lines] ETCDCTL_WATCH_KEY=a ETCDCTL_WATCH_RANGE_END=c etcdctl watch --rev 1
ETCDCTL_WATCH_RANGE_END=c etcdctl watch --rev 1
ETCDCTL_WATCH_KEY=b etcdctl watch a
ETCDCTL_WATCH_KEY=b etcdctl watch a -- echo x
# Node handles SIGINT before it ends, so it could still report that the same signal has ended its child.
[killed after 7 lines] etcdctl watch b --rev 1 -- sh -c 'env | grep ETCD_WATCH | sort'
[killed after 4 lines] ETCDCTL_WATCH_KEY=b etcdctl watch --rev 1 -- echo hello
etcdctl watch a --rev 1 -- sh -c 'exit 3'
etcdctl watch a --rev 1 -- no-such-program
[killed after 3 lines] (lines 'watch b --rev 1'; sleep 60) | etcdctl watch -i
[killed after 1 line] (lines 'watch b --rev 1'; sleep 60) | etcdctl watch -i -w json
[killed after 4 lines] (lines 'watch b --rev 1 -- echo done'; sleep 60) | etcdctl watch --interactive
lines nonsense '' watch 'watch a b --prefix' | etcdctl watch -i
lines 'watch a --foo' | etcdctl watch -i
lines 'watch a --' | etcdctl watch -i
etcdctl compaction 4
etcdctl watch a --rev 2
etcdctl watch a --rev 2 -w json
etcdctl watch a --rev 2 -w table
