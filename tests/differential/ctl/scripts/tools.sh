# Backups, mirrors, checks, completion.
etcdctl put a/x 1
etcdctl put a/y 2
etcdctl snapshot | grep -v '#\|ctl .*snapshot save\|^ *$'
etcdctl snapshot save
etcdctl snapshot save a b
etcdctl snapshot save backup.db
stat -c %a backup.db; test ! -e backup.db.part
etcdctl snapshot save backup.db -w json
[differs: the error names the file, not a temporary one] etcdctl snapshot save no/such/folder/backup.db
etcdctl snapshot save two.db --endpoints $endpoint,127.0.0.1:1
etcdctl make-mirror
etcdctl make-mirror $endpoint --dest-prefix b/ --no-dest-prefix
etcdctl make-mirror $endpoint --prefix a/ --dest-prefix b/ & until etcdctl get b/y | grep -q 2; do sleep 0.1; done; etcdctl put a/z 3; until etcdctl get b/z | grep -q 3; do sleep 0.1; done; kill $!; wait
etcdctl get --prefix b/
etcdctl put $'\xff/x' 1
etcdctl make-mirror $endpoint --prefix $'\xff/' --dest-prefix c/ & until etcdctl get c/x | grep -q 1; do sleep 0.1; done; kill $!; wait
etcdctl check
etcdctl check perf --load zz
etcdctl check datascale --load zz
etcdctl check perf --prefix a/
etcdctl check datascale --prefix a/
etcdctl completion
etcdctl completion x
etcdctl completion bash zsh
etcdctl __complete ge 2>/dev/null
etcdctl __complete member '' 2>/dev/null
etcdctl __complete get -- 2>/dev/null
etcdctl __complete get - 2>/dev/null
etcdctl __complete get --order '' 2>/dev/null
etcdctl __complete get -w '' 2>/dev/null
etcdctl __complete get a '' 2>/dev/null
etcdctl __complete get --prefix --li 2>/dev/null
etcdctl __complete completion '' 2>/dev/null
etcdctl __complete lease keep-alive -- 2>/dev/null
etcdctl __complete lease k 2>/dev/null
etcdctl __complete foo '' 2>/dev/null
[differs: the scripts are our own] etcdctl completion bash
