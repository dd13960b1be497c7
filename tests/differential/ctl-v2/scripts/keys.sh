# Keys and values: set, get, mk, update, rm.
etcdctl set
etcdctl set a 1
etcdctl -o * set a 2
etcdctl -o * get a
etcdctl get
[differs: etcdctl ignores arguments] etcdctl get a b
etcdctl get /a
etcdctl get //a/../a
etcdctl get a/
etcdctl get --quorum a
etcdctl get a -q
etcdctl get a --sort
etcdctl get --sort=false --quorum=true a
etcdctl get --sort=maybe a
etcdctl -o * get missing
[differs: etcdctl ignores arguments] etcdctl get a -o json
[differs: etcdctl prints no result, and exits with 0] etcdctl -o yaml get a
etcdctl -o=json get a
etcdctl -output json get a
etcdctl --output=extended get a
echo 'from stdin' | etcdctl set b
printf 'no line break' | etcdctl set b
etcdctl -o json get b
etcdctl set b </dev/null
etcdctl set b
etcdctl set c ''
etcdctl -o * get c
etcdctl set c x
etcdctl set config/name '{"name":"ada","tags":["x<y","z&"]}'
etcdctl -o json get config/name
etcdctl set config/pfad 'Grüße aus Köln 🎄'
etcdctl -o * get config/pfad
etcdctl set 'key with spaces & signs?#%+=;,!*()'"'" 'a value & signs?#%+=;,!*()'"'"
etcdctl -o json get 'key with spaces & signs?#%+=;,!*()'"'"
etcdctl ls --sort
etcdctl set binary $'\x01\x7f\u200b\t"\\\n'
etcdctl -o json get binary
etcdctl set temperature -1
etcdctl set temperature --ttl
etcdctl set temperature -- -2
etcdctl set -- temperature -3
etcdctl set -- -dash 1
etcdctl get -- -dash
etcdctl get -dash
etcdctl set -dash 1
etcdctl set ---dash 1
etcdctl set - 1
etcdctl get -
etcdctl set / 1
etcdctl set config 1
etcdctl set a/below 1
etcdctl get config
etcdctl -o json get config
etcdctl set _hidden/x 1
etcdctl get _hidden/x
etcdctl set '' x
# Conditions.
etcdctl set a 3 --swap-with-value 2
etcdctl set a 4 --swap-with-value 2
etcdctl -o * set a 3 --swap-with-value 3
etcdctl set a 4
etcdctl set a 5 --swap-with-index 1
etcdctl set a 5 --swap-with-index -1
etcdctl set a 5 --swap-with-index x
etcdctl set a 5 --swap-with-index 0x1
etcdctl set a 5 --swap-with-index 99999999999999999999
etcdctl set a 5 --swap-with-index
etcdctl set missing 5 --swap-with-value 2
etcdctl set a 6 --swap-with-value 4 --swap-with-index 1
index=$(etcdctl -o extended get a | sed -n 's/Modified-Index: //p'); etcdctl set a 7 --swap-with-index $index
# Times to live.
etcdctl -o * set t 1 --ttl 5000
etcdctl -o * get t
etcdctl set --ttl=5000 t 2
etcdctl set --ttl 0 t 3
etcdctl -o * get t
etcdctl set --ttl 1.5 t 3
etcdctl set --ttl 1_000 t 3
etcdctl -ttl 5 set t 3
# New keys only.
etcdctl mk
etcdctl mk a 1
etcdctl mk m 1
etcdctl -o * mk m 1
etcdctl -o json mk m2 1 --ttl 5000
echo piped | etcdctl mk m3
etcdctl mk m4 </dev/null
etcdctl mk m/below 1
etcdctl -o * mk --in-order queue job
etcdctl mk --in-order --ttl 5000 queue job2
etcdctl mk --in-order a job
etcdctl mk --in-order
etcdctl ls queue --sort
# Existing keys only.
etcdctl update
etcdctl update missing 1
etcdctl update m 2
etcdctl -o * update m 3 --ttl 5000
echo piped | etcdctl update m
etcdctl update m </dev/null
etcdctl update config 1
etcdctl update --swap-with-value 1 m 2
# Removal.
etcdctl rm
etcdctl rm missing
etcdctl rm m
etcdctl -o * rm c
etcdctl -o json rm b
etcdctl -o extended rm t
etcdctl rm a --with-value 1
etcdctl rm a --with-value 7
etcdctl set a 1
etcdctl rm a --with-index 1
etcdctl rm --with-index $(etcdctl -o extended get a | sed -n 's/Modified-Index: //p') a
etcdctl rm a --with-index x
etcdctl rm config
etcdctl rm config --dir
etcdctl rm config --recursive --dir
etcdctl rm -r queue
etcdctl rm -r -- m2
etcdctl rm / --recursive
[differs: etcdctl ignores arguments] etcdctl rm a -x
etcdctl rm -x a
# These come last, because only etcdctl writes.
[differs: etcdctl ignores arguments] etcdctl set c x y z
[differs: etcdctl drops the condition] etcdctl set c 4 --swap-with-value ''
[differs: etcdctl stores the flag as the value] etcdctl mk --in-order queue job2 --ttl 5000
[differs: etcdctl drops the TTL] etcdctl set --ttl -5 t 3
