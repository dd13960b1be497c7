# Help texts, versions and typing errors.
etcdctl
etcdctl help
etcdctl h
etcdctl --help
etcdctl -h ls
etcdctl --version
etcdctl -v
etcdctl --version ls
for command in backup ls get set mk mkdir rm rmdir setdir update updatedir watch exec-watch cluster-health; do etcdctl $command --help; done
for command in backup ls get set mk mkdir rm rmdir setdir update updatedir watch exec-watch cluster-health; do etcdctl help $command; done
for command in list add remove update; do etcdctl member $command -h; done
for command in add get list remove grant revoke passwd; do etcdctl user $command -h; done
for command in add get list remove grant revoke; do etcdctl role $command -h; done
for command in enable disable; do etcdctl auth $command -h; done
for group in member user role auth; do etcdctl $group --help; etcdctl $group; done
[differs: prints the commands] etcdctl help member
[differs: the same text as --help] etcdctl member help
etcdctl member help add
etcdctl member h add
etcdctl help nothing
etcdctl member help nothing
etcdctl nothing
etcdctl member nothing
etcdctl import
etcdctl sets a 1
etcdctl LS
etcdctl put a 1
etcdctl --nothing
etcdctl -w json ls
etcdctl ls --nothing
etcdctl member --nothing
etcdctl member -v
etcdctl member list --nothing
etcdctl rmdir --nothing a
etcdctl set --ttl
etcdctl ls --sort=x
etcdctl ls --=x
etcdctl ls ---
etcdctl ls -r -recursive
[differs: a blank line before the help] etcdctl -u a:b --username a:b ls
ETCDCTL_NONSENSE=1 etcdctl ls
