"""Python's etcd3 against one endpoint: put, get, delete, watch, lease, lock, transaction.

Prints one line per check, and raises at the first failure.
"""

import sys
import threading

import etcd3

host, port = (sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:2379").split(":")
client = etcd3.client(host=host, port=int(port), timeout=120)
passed = 0


def ok(name):
    global passed
    passed += 1
    print("ok python", name)


client.put("py/a", "1")
assert client.get("py/a")[0] == b"1"
client.put("py/b", "2")
assert [(v, m.key) for v, m in client.get_prefix("py/")] == [(b"1", b"py/a"), (b"2", b"py/b")]
assert [v for v, _ in client.get_prefix("py/", sort_order="descend", sort_target="key")] == [b"2", b"1"]
assert client.delete("py/a") is True
assert client.get("py/a") == (None, None)
assert client.delete_prefix("py/").deleted == 1
ok("put, get, delete")

events, cancel = client.watch_prefix("py/w")
seen = []
thread = threading.Thread(target=lambda: [seen.append(next(events)) for _ in range(3)])
thread.start()
client.put("py/w1", "x")
client.put("py/w2", "y")
client.delete("py/w1")
thread.join(120)
assert [type(e).__name__ for e in seen] == ["PutEvent", "PutEvent", "DeleteEvent"], seen
assert [e.key for e in seen] == [b"py/w1", b"py/w2", b"py/w1"]
cancel()
ok("watch")

lease = client.lease(600)
client.put("py/l", "leased", lease=lease)
assert lease.granted_ttl == 600 and 0 < lease.remaining_ttl <= 600
assert lease.keys == [b"py/l"]
assert list(lease.refresh())[0].TTL == 600
lease.revoke()
assert client.get("py/l") == (None, None)
ok("lease")

client.put("py/t", "1")
succeeded, _ = client.transaction(
    compare=[client.transactions.value("py/t") == "1", client.transactions.version("py/t") > 0],
    success=[client.transactions.put("py/t", "2")],
    failure=[client.transactions.get("py/t")],
)
assert succeeded
succeeded, answers = client.transaction(
    compare=[client.transactions.value("py/t") == "1"],
    success=[client.transactions.put("py/t", "3")],
    failure=[client.transactions.get("py/t")],
)
assert not succeeded and answers[0][0][0] == b"2"
assert client.replace("py/t", "2", "4") is True
ok("transaction")

lock = client.lock("py/lock", ttl=600)
assert lock.acquire(timeout=120)
other = client.lock("py/lock", ttl=600)
assert not other.acquire(timeout=1)
lock.release()
assert other.acquire(timeout=120)
other.release()
ok("lock")

assert client.status().version.startswith("3.")
assert [m.name for m in client.members]
revision = client.put("py/c", "1").header.revision
client.compact(revision)
assert client.hash() is not None
assert list(client.list_alarms()) == []
ok("status, members, compaction, hash, alarms")

print(f"python: {passed} passed, 0 failed")
