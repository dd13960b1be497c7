# Keys and values: put, get, del.
etcdctl put
etcdctl put a 1
etcdctl put a 2 --prev-kv
etcdctl put a 3 --prev-kv -w *
etcdctl put a 4 --prev-kv --hex -w *
lines 'from stdin' | etcdctl put b
etcdctl put c </dev/null
etcdctl put c
etcdctl put config/name '{"name":"ada","tags":["x","y"]}'
etcdctl put config/pfad 'Grüße aus Köln'
etcdctl put config/empty ''
etcdctl put config/binary $'\x01\x7f\u200b\t"\\'
etcdctl put -- -dash value
etcdctl put dash -- -1
etcdctl put dash -1
etcdctl put '' x
etcdctl put a 5 --lease 0
etcdctl put a 5 --lease zz
etcdctl put a 5 --lease 12345678123456781
etcdctl put a 5 --lease 123
etcdctl put a 5 --ignore-value
etcdctl put a --ignore-value
etcdctl put missing --ignore-value
etcdctl put a --ignore-value --ignore-lease --prev-kv -w *
etcdctl put a b
etcdctl get
etcdctl get a -w *
etcdctl get a --hex -w *
etcdctl get config/binary -w *
etcdctl get config/pfad -w *
etcdctl get nothing -w *
etcdctl get --prefix config/ -w *
etcdctl get --prefix '' --keys-only -w *
etcdctl get a c -w *
etcdctl get --from-key b --keys-only
etcdctl get --from-key '' --keys-only --limit 2 -w *
etcdctl get --prefix config/ --print-value-only
etcdctl get --prefix config/ --print-value-only -w json
etcdctl get --prefix config/ --count-only
etcdctl get --prefix config/ --count-only -w fields
etcdctl get --prefix config/ --count-only --keys-only
etcdctl get --prefix config/ --order DESCEND --keys-only
etcdctl get --prefix '' --sort-by CREATE --order ascend --keys-only
etcdctl get --prefix '' --sort-by MODIFY --order DESCEND --keys-only
etcdctl get --prefix '' --sort-by version --order DESCEND --keys-only
etcdctl get --prefix '' --sort-by VALUE --order DESCEND --keys-only --limit 3
etcdctl get a --order UP
etcdctl get a --sort-by LENGTH
etcdctl get a --consistency s
etcdctl get a --consistency x
etcdctl get a --rev 3
etcdctl get a --rev 9999
etcdctl get a --rev=-4
etcdctl get --prefix '' --min-create-rev 8 --keys-only
etcdctl get --prefix '' --max-create-rev 8 --keys-only
etcdctl get --prefix '' --min-create-rev 9 --max-create-rev 8
etcdctl get --prefix '' --min-mod-rev 9 --max-mod-rev 20 --keys-only
etcdctl get --prefix '' --min-mod-rev 9 --max-mod-rev 8 --keys-only
etcdctl get --prefix --from-key a
etcdctl get --prefix a b
etcdctl get a --stream
etcdctl get --prefix config/ --stream -w *
etcdctl get --prefix '' --stream --sort-by CREATE --order DESCEND
etcdctl get a -w yaml
etcdctl get a --write-out=
etcdctl del
etcdctl del a b c
etcdctl del nothing -w *
etcdctl del a --prev-kv -w fields
etcdctl del b --prev-kv
etcdctl del config/binary --prev-kv --hex
etcdctl del --prefix config/ --prev-kv -w json
etcdctl put x1 1
etcdctl put x2 2
etcdctl put x3 3
etcdctl del x1 x2 --prefix
etcdctl del x1 --prefix --from-key
etcdctl del x1 x3
etcdctl del x3 x4 --range --prev-kv
etcdctl put x4 $'\xff\xfe'
etcdctl get $'\xff' --prefix
etcdctl put $'\xff\xfe' raw
etcdctl get --from-key $'\xff' -w *
etcdctl get $'\xff\xfe'
etcdctl del --from-key ''
etcdctl del --prefix ''
[differs: etcdctl ignores the third argument] etcdctl get a b c
[differs: etcdctl stores a part of the value] etcdctl put a b c
