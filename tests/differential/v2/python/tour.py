"""Uses a server as programs with python-etcd do, and prints what each call returns.

    python tour.py HOST:PORT

Indexes are printed as differences, so that the output is the same on every server.
"""

import sys
import threading

import etcd

PATIENCE = 300
host, port = sys.argv[1].split(":")
client = etcd.Client(host=host, port=int(port), read_timeout=PATIENCE, allow_reconnect=False)


def show(name, call):
    try:
        shown = text(call())
    except etcd.EtcdWatchTimedOut:
        shown = "timed out"
    except etcd.EtcdException as cause:
        shown = f"{type(cause).__name__}: {cause}"
    print(f"{name}: {shown}", flush=True)


def text(result):
    if not isinstance(result, etcd.EtcdResult):
        return repr(result)
    before = getattr(result, "_prev_node", None)
    return " ".join(
        [
            f"{result.action} {result.key}={result.value!r}",
            f"new={result.newKey} dir={result.dir} ttl={result.ttl is not None}",
            f"before={before and before.value!r}",
            f"children={sorted(child.key for child in result.children)}",
        ]
    )


show("write", lambda: client.write("/tour/a", 1))
show("write again", lambda: client.write("/tour/a", "ä & b"))
show("read", lambda: client.read("/tour/a"))
show("quorum", lambda: client.read("/tour/a", quorum=True))
show("set", lambda: client.set("/tour/b", "2"))
show("get", lambda: client.get("/tour/b"))
show("contains", lambda: "/tour/a" in client and "/tour/none" not in client)
show("none", lambda: client.read("/tour/none"))

show("directory", lambda: client.write("/tour/dir", None, dir=True))
show("directory again", lambda: client.write("/tour/dir", None, dir=True))
show("below", lambda: client.write("/tour/dir/x/y", 1))
show("list", lambda: client.read("/tour", recursive=True, sorted=True))
show("leaves", lambda: [leaf.key for leaf in client.read("/tour", recursive=True, sorted=True).leaves])
show("below a file", lambda: client.write("/tour/a/x", 1))
show("over a directory", lambda: client.write("/tour/dir", 1))
show("delete a directory", lambda: client.delete("/tour/dir"))
show("delete a full directory", lambda: client.delete("/tour/dir", dir=True))
show("root", lambda: client.write("/", 1))

show("ttl", lambda: client.write("/tour/short", 1, ttl=3000))
show("refresh", lambda: client.refresh("/tour/short", 6000))
show("forever", lambda: client.write("/tour/short", 1))
show("in order", lambda: client.write("/tour/queue", "job", append=True).value)
show("queue", lambda: [leaf.value for leaf in client.read("/tour/queue").leaves])

show("new", lambda: client.write("/tour/new", 1, prevExist=False))
show("not new", lambda: client.write("/tour/new", 1, prevExist=False))
show("test and set", lambda: client.test_and_set("/tour/new", "2", "1"))
show("test fails", lambda: client.test_and_set("/tour/new", "3", "1"))
show("index fails", lambda: client.write("/tour/none", "3", prevIndex=1))


def update():
    result = client.read("/tour/new")
    result.value = "updated"
    return client.update(result)


show("update", update)
show("pop", lambda: client.pop("/tour/new"))
show("delete", lambda: client.delete("/tour/b"))
show("delete again", lambda: client.delete("/tour/b"))

# Events are read from an index on, so that it does not matter which of them come before the watch.
start = client.write("/tour/watched/a", 0).modifiedIndex


def change():
    other = etcd.Client(host=host, port=int(port), read_timeout=PATIENCE)
    for value in range(1, 4):
        other.write("/tour/watched/a", value)
    other.delete("/tour/watched/a")
    other.write("/tour/watched/last", "end")


changing = threading.Thread(target=change)
changing.start()
show("watch", lambda: client.watch("/tour/watched/a", index=start + 1))
for event in client.eternal_watch("/tour/watched", index=start + 1, recursive=True):
    print(f"event {event.modifiedIndex - start}: {text(event)}")
    if event.value == "end":
        break
changing.join()
show("nothing to see", lambda: client.watch("/tour/none", timeout=5))

first, second = etcd.Lock(client, "tour"), etcd.Lock(client, "tour")
show("lock", lambda: first.acquire(lock_ttl=3000))
show("taken", lambda: second.acquire(blocking=False, lock_ttl=3000))
show("holders", lambda: (first.is_acquired, second.is_acquired))
waiting = threading.Thread(target=lambda: show("lock later", lambda: second.acquire(lock_ttl=3000)))
waiting.start()
first.release()
waiting.join()
second.release()
show("free", lambda: (first.is_acquired, second.is_acquired))

show("members", lambda: [sorted(member) for member in client.members.values()])
show("machines", lambda: len(client.machines))
show("leader", lambda: client.leader["name"])
show("stats", lambda: sorted(client.stats))
show("leader's stats", lambda: sorted(client.leader_stats))
show("store's stats", lambda: sorted(client.store_stats))
show("recursive delete", lambda: client.delete("/tour", recursive=True))
