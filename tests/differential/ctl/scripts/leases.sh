# Leases.
etcdctl lease
etcdctl lease grant
etcdctl lease grant x
etcdctl lease grant 99999999999
etcdctl lease grant 1000
etcdctl put a 1 --lease $lease
etcdctl get --prefix '' -w simple
etcdctl get --prefix '' -w fields --hex
etcdctl lease timetolive
etcdctl lease timetolive zz
etcdctl lease timetolive $lease
etcdctl lease timetolive $lease --keys
etcdctl lease timetolive $lease --keys -w json
etcdctl lease timetolive $lease --keys -w fields
etcdctl lease timetolive $lease --keys -w fields --hex
etcdctl lease timetolive $lease --keys -w table
[differs: etcdctl leaves out everything but the header] etcdctl lease timetolive $lease --keys -w protobuf
etcdctl lease timetolive 123
etcdctl lease timetolive 123 -w json
etcdctl lease keep-alive
etcdctl lease keep-alive $lease --once
etcdctl lease keep-alive $lease --once -w json
etcdctl lease keep-alive $lease --once -w fields
etcdctl lease keep-alive $lease --once -w table
etcdctl lease keep-alive 123 --once
[differs: a lost lease is a failure] etcdctl lease keep-alive 123
etcdctl lease keep-alive 123 || true
[1 line] etcdctl lease keep-alive $lease
etcdctl lease list -w simple
etcdctl lease list -w json
etcdctl lease list -w fields
etcdctl lease list -w table
etcdctl lease revoke
etcdctl lease revoke zz
etcdctl lease revoke -- -5
etcdctl lease revoke 123
etcdctl lease revoke $lease
etcdctl lease revoke $lease
etcdctl get --prefix '' -w json
etcdctl lease grant 1000 -w fields
etcdctl lease list
etcdctl lease grant 1000
etcdctl lease revoke $lease -w json
etcdctl lease grant 1000
etcdctl lease revoke $lease -w fields
etcdctl lease grant 1000
[differs: etcdctl cannot print this answer] etcdctl lease revoke $lease -w protobuf
# This lease lives for the shortest time that the server permits, so no later line may list leases.
etcdctl lease grant 0
