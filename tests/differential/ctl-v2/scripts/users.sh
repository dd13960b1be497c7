# Users and roles of the v2 API.
etcdctl user
etcdctl user add
etcdctl user add a b
etcdctl user add ada:secret
etcdctl user add ada:again
echo typed | etcdctl user add eve
etcdctl user add none: </dev/null
etcdctl user add 'b:with:colons'
etcdctl user list
etcdctl user list x
etcdctl user get ada
etcdctl user get missing
etcdctl user get
etcdctl user grant ada
etcdctl user grant --roles reader
etcdctl role add
etcdctl role add reader
etcdctl role add reader
etcdctl role add writer
etcdctl role add root
etcdctl role add gone
etcdctl role list
etcdctl role list x
etcdctl role get reader
etcdctl role get missing
etcdctl role get
etcdctl role get root
etcdctl role grant reader
etcdctl role grant reader --path /app
etcdctl role grant reader --path app/ --read
etcdctl role grant reader --path /app//x/ --read
etcdctl role grant reader --path /app --read --write
etcdctl role grant --path /app --read
etcdctl role grant missing --path /app --read
etcdctl role grant reader --path '/app/*' --read
etcdctl role grant reader --path '/app/*' --read
etcdctl role grant reader --path /b --rw
etcdctl role grant writer --path '/*' --readwrite
etcdctl role grant writer --path /only --write
etcdctl role get reader
etcdctl role get writer
etcdctl role revoke reader --path /b --write
etcdctl role revoke reader --path /b --write
etcdctl role revoke reader --path /b --rw
etcdctl role revoke reader --path /b --read
etcdctl role revoke
etcdctl role get reader
etcdctl user grant ada --roles reader
etcdctl user grant ada --roles reader
etcdctl user grant ada --roles writer --roles root
etcdctl user grant ada --roles unknown
etcdctl user add listed:secret
[differs: etcdctl grants one role that does not exist] etcdctl user grant listed --roles reader,writer
etcdctl user remove listed
etcdctl user grant missing --roles reader
etcdctl user get ada
etcdctl user revoke ada
etcdctl user revoke ada --roles root
etcdctl user revoke ada --roles root
etcdctl user get ada
etcdctl role remove
etcdctl role remove gone
etcdctl role remove gone
etcdctl role remove root
etcdctl user passwd
echo new | etcdctl user passwd eve
[differs: etcdctl creates the user, and fails without a text] echo new | etcdctl user passwd missing
etcdctl user remove missing
etcdctl user remove
etcdctl user remove b
etcdctl user remove missing
# Enabling them.
etcdctl auth
etcdctl auth enable x
etcdctl auth disable
etcdctl auth enable
etcdctl user add root:rootpw
etcdctl user get root
etcdctl set app/x 1
etcdctl auth enable
etcdctl auth enable
etcdctl -u root:rootpw auth enable
etcdctl -u root:wrong auth enable
etcdctl --username root:rootpw role revoke guest --path '/*' --rw
etcdctl --username root:rootpw role get guest
etcdctl get app/x
etcdctl ls
etcdctl -o json ls
etcdctl set app/x 2
etcdctl rm app/x
etcdctl -u ada:again get app/x
etcdctl -u ada:secret get app/x
echo again | etcdctl -u ada get app/x
ETCDCTL_USERNAME=ada:again etcdctl get app/x
ETCDCTL_USERNAME=ada:again etcdctl -u eve:new get app/x
etcdctl -u eve:new get app/x
etcdctl -u ada:again set app/x 3
etcdctl -u nobody:x get app/x
etcdctl user list
etcdctl -u ada:again user list
etcdctl -u root:rootpw user list
etcdctl role list
etcdctl role get reader
etcdctl user add x:y
etcdctl member list
etcdctl member add n http://127.0.0.1:1
etcdctl member update 1234 http://127.0.0.1:1
etcdctl cluster-health
etcdctl watch app/x --after-index 1
etcdctl -u root:rootpw user remove root
etcdctl auth disable
etcdctl -u root:rootpw auth disable
etcdctl auth disable
etcdctl get app/x
