"""Uses a server through etcd3gw, the Python client of the JSON gateway, as its documentation shows."""

import sys
import threading

from etcd3gw.client import Etcd3Client

host, port = sys.argv[1].split(":")
client = Etcd3Client(host=host, port=int(port))


def check(found, expected):
    if found != expected:
        raise AssertionError(f"found {found!r}, expected {expected!r}")


check(client.status()["version"], "3.7.5")
check(len(client.members()), 1)

check(client.put("python/a", "1"), True)
check(client.get("python/a"), [b"1"])
check(client.create("python/a", "2"), False)
check(client.create("python/b", "2"), True)
check(client.replace("python/a", "1", "3"), True)
check([value for value, _ in client.get_prefix("python/")], [b"3", b"2"])

lease = client.lease(ttl=600)
check(client.put("python/leased", "x", lease), True)
check(lease.keys(), [b"python/leased"])
check(lease.refresh(), 600)
check(0 < lease.ttl() <= 600, True)
check(lease.revoke(), True)
check(client.get("python/leased"), [])

with client.lock("python-lock", ttl=60) as lock:
    check(lock.is_acquired(), True)
check(lock.is_acquired(), False)

events, cancel = client.watch_prefix("python/")
writer = threading.Thread(target=lambda: [client.put(f"python/{i}", f"{i}") for i in range(100)])
writer.start()
check([next(events)["kv"]["value"] for _ in range(100)], [f"{i}".encode() for i in range(100)])
writer.join()
cancel()

check(client.delete("python/a"), True)
check(client.delete_prefix("python/"), True)
check(client.get_prefix("python/"), [])
print("etcd3gw: passed")
