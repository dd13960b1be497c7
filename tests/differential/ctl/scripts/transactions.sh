# Transactions.
etcdctl txn x
etcdctl txn </dev/null
lines '' | etcdctl txn
lines '' '' '' | etcdctl txn
lines '' '' '' | etcdctl txn -i
lines 'version("a") = "0"' '' 'put a 1' 'get a' '' 'get a' '' | etcdctl txn
lines 'ver("a") = "0"' '' 'put a 1' '' 'put a "two words" --prev-kv' "get a --keys-only" 'del nothing' '' | etcdctl txn -w *
lines 'create("a") > "0"' 'c("a") < "99"' 'mod("a") != "3"' 'm("a") > "1"' 'value("a") = "two words"' 'val("b") = ""' '' 'get --prefix ""' '' '' | etcdctl txn
lines 'val("a") = "two words"' '' "put 'single quoted' 'a \"b\"'" 'put "tab\t\x41\xff" "\"\\"' 'get --prefix ""' '' '' | etcdctl txn
[differs: etcdctl prints the usage of get before the error] lines '' 'get a -w json' '' '' | etcdctl txn
lines 'val("a") = "two words"' '' 'get --prefix ""' '' '' | etcdctl txn -w json
lines 'val("a") = "two words"' '' 'get --prefix ""' '' '' | etcdctl txn -w fields --hex
lines 'val("a") = "x"' '' '' 'del a --prev-kv' '' | etcdctl txn -i
lines 'nonsense' | etcdctl txn
lines 'val(a) = "x"' | etcdctl txn
lines 'val("a") = x' | etcdctl txn
lines 'val("a")' | etcdctl txn
lines 'size("a") = "1"' | etcdctl txn
lines 'mod("a") = "x"' | etcdctl txn
[differs: etcdctl panics] lines 'mod("a") ~ "1"' | etcdctl txn
[differs: etcdctl panics] lines 'lease("a") = "0"' '' '' '' | etcdctl txn
lines '' 'put' | etcdctl txn
lines '' 'jump a' | etcdctl txn
lines '' 'put a 1 --lease zz' | etcdctl txn
lines '' 'get a --order UP' | etcdctl txn
lines '' 'put a 1' 'put a 2' '' '' | etcdctl txn
lines '' 'put a 1' '' | etcdctl txn
lines '' 'put q {"a":"b"}' "put r it's" 'get q' 'get r' '' '' '' ' ' | etcdctl txn
[differs: etcdctl stores a part of the value] lines '' 'put a "{"b": 1}"' '' '' | etcdctl txn
[differs: etcdctl drops an open quote] lines '' 'put a "b' '' '' | etcdctl txn
[differs: etcdctl ignores the second condition] lines 'ver("z") = "0" && ver("z") = "1"' '' '' '' | etcdctl txn
[differs: etcdctl ignores the rest] lines '' '' '' 'put a 1' '' | etcdctl txn
