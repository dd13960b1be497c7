# watch and exec-watch. Watches that begin at an earlier index need no luck to see their events. Those that are
# interrupted have printed everything by then.
etcdctl set w 1
etcdctl set w 2
etcdctl set w 3 --ttl 5000
etcdctl rm w
etcdctl mkdir dir
etcdctl set dir/a 1
etcdctl set dir/b 2
etcdctl update dir/a 3
etcdctl rm dir/b
etcdctl rm -r dir
etcdctl set w last
etcdctl set e/x 1
etcdctl mkdir f
etcdctl set f/x 1
etcdctl watch
etcdctl watch w --after-index x
etcdctl -o * watch w --after-index 3
etcdctl watch w --after-index 4
etcdctl -o * watch w --after-index 6
etcdctl -o * watch --after-index 3 --recursive w
etcdctl watch -r --after-index 7 dir
etcdctl watch -r --after-index 7 /
[5 lines] etcdctl watch w --after-index 3 -f
[8 lines] etcdctl watch dir --after-index 7 --forever --recursive
[5 lines] etcdctl -o json watch w --after-index 3 -f
[36 lines] etcdctl -o extended watch -f --after-index 3 w
[differs: etcdctl prints no result, and exits with 0] etcdctl -o yaml watch w --after-index 3
# A watch from now on. The key changes until it has been seen.
etcdctl watch now >seen & while kill -0 $! 2>/dev/null; do etcdctl set now 5; done >/dev/null; cat seen
etcdctl watch -r later >seen & while kill -0 $! 2>/dev/null; do etcdctl set later/x 5; done >/dev/null; cat seen
etcdctl exec-watch
etcdctl exec-watch w
etcdctl exec-watch w --after-index 3
# Debian's etcdctl finds the key before "--" only if it follows a flag without a value.
[1 line] etcdctl exec-watch --after-index 13 -r w -- sh -c 'echo $ETCD_WATCH_ACTION $ETCD_WATCH_KEY $ETCD_WATCH_VALUE $ETCD_WATCH_MODIFIED_INDEX $ETCDCTL_API'
[1 line] etcdctl exec-watch --after-index 13 echo changed w
[1 line] etcdctl exec-watch --after-index 15 --recursive f -- echo a directory is ignored
etcdctl exec-watch --after-index 13 -r w -- no-such-program
[differs: etcdctl runs a program called e/x] [1 line] etcdctl exec-watch e/x --after-index 14 -- echo e/x
