# Directories: ls, mkdir, setdir, updatedir, rmdir.
etcdctl ls
etcdctl -o * ls
etcdctl mkdir
etcdctl mkdir d
etcdctl mkdir d
etcdctl -o * mkdir d
etcdctl -o json mkdir d2
etcdctl -o extended mkdir d3
etcdctl mkdir d4 --ttl 5000
etcdctl mkdir --ttl d5
etcdctl -o json ls d4
etcdctl mkdir x/y/z
etcdctl set x/file 1
etcdctl mkdir x/file
etcdctl mkdir x/file/below
etcdctl mkdir /
etcdctl ls --sort
etcdctl ls --sort -p
etcdctl ls -p --sort /x
etcdctl ls /x/ --sort
etcdctl ls --sort --recursive
etcdctl ls --sort -r -p
etcdctl ls -rp
etcdctl ls --sort -q
etcdctl ls --sort --quorum=false
etcdctl ls -r --recursive
etcdctl ls x --sort -r
etcdctl ls x/file
etcdctl ls x/file -p
etcdctl ls missing
etcdctl ls d
etcdctl -o * ls --sort -r x
etcdctl -o * ls x/file
etcdctl -o json ls --sort
[differs: etcdctl prints no result, and exits with 0] etcdctl -o yaml ls
etcdctl set x/_hidden 1
etcdctl ls --sort x
etcdctl ls x/_hidden
etcdctl setdir
etcdctl setdir d --ttl 5000
etcdctl -o * setdir d
etcdctl -o json setdir d --ttl 5000
etcdctl setdir new/one
etcdctl setdir x/file
etcdctl updatedir
etcdctl updatedir missing
etcdctl updatedir d --ttl 5000
etcdctl -o * updatedir d --ttl 5000
etcdctl -o json updatedir d
etcdctl updatedir x/file --ttl 5000
etcdctl updatedir d
etcdctl get d
etcdctl rmdir
etcdctl rmdir missing
etcdctl rmdir x
etcdctl rmdir d
etcdctl -o json rmdir d2
etcdctl -o extended rmdir d3
etcdctl rmdir x/file
etcdctl rmdir --recursive x
etcdctl rm --dir d4
etcdctl rm --dir x
etcdctl rm x
etcdctl -o * rm -r x
etcdctl rm -r missing
etcdctl ls --sort
[differs: etcdctl ignores arguments] etcdctl ls new ignored
[differs: etcdctl ignores arguments] etcdctl updatedir new ignored
