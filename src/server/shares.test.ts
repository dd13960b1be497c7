// Proves: under a steady load, readers do not starve applying, applying does not outrun watchers, and a crowd of
// watchers does not make a turn long.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../base/bytes.js';
import { KV, Watch } from '../gen/etcdserverpb/rpc_pb.js';
import { MemoryServers } from './fixtures/memory-servers.js';

const puts = (prefix: string, count: number) => ({
  success: Array.from({ length: count }, (_, i) => ({
    request: { case: 'requestPut', value: { key: utf8(`${prefix}/${i}`) } } as const,
  })),
});
const under = (prefix: string) => ({ key: utf8(prefix), rangeEnd: utf8(`${prefix}~`) });

/** Gives the member's thread a clock. A queued slice of applying takes 2 ms. */
function timed(servers: MemoryServers, { rangeMs = 0, eventMs = 0 }) {
  const member = servers.member(1);
  const { counters, hub } = member.assembled;
  let slices = 0;
  const { applyMore } = member.localMember;
  member.localMember.applyMore = () => {
    slices++;
    return applyMore.call(member.localMember);
  };
  const busyMs = () => 2 * slices + counters.mvcc.ranges * rangeMs + hub.eventsSent * eventMs;
  const startedMs = busyMs();
  member.busyMs = () => busyMs() - startedMs;
  return member;
}

for (const readers of [10, 1000]) {
  test(`${readers} readers take at most twice as much of the thread as a large deletion`, () => {
    const servers = new MemoryServers(1);
    for (let i = 0; i < 80; i++) servers.call(1, KV.method.txn, puts(i < 4 ? `read${i}` : `gone${i}`, 125));
    servers.settle();
    const member = timed(servers, { rangeMs: 0.2 });
    const calls = Array.from({ length: readers }, () => servers.call(1, KV.method.range, under('read')));
    const deletion = servers.call(1, KV.method.deleteRange, under('gone'));
    while (!deletion.ended) {
      servers.turn();
      for (const [i, { ended }] of calls.entries())
        if (ended) calls[i] = servers.call(1, KV.method.range, under('read'));
    }
    const { apply } = member.assembled.counters.server.threadMs;
    ok(apply > 30 && member.busyMs() < 3 * apply, `the deletion took ${apply} of ${member.busyMs()} ms`);
  });
}

test('a burst of puts for a crowd of watchers makes no long turn, and each gets every event once and in order', () => {
  const servers = new MemoryServers(1);
  const create = { requestUnion: { case: 'createRequest', value: under('k') } } as const;
  const crowd = Array.from({ length: 400 }, () => servers.call(1, Watch.method.watch, create));
  const member = timed(servers, { eventMs: 0.005 });
  const { hub, store } = member.assembled;
  const first = store.revision + 1;
  const burst = Array.from({ length: 100 }, (_, i) => servers.call(1, KV.method.put, { key: utf8(`k${i}`) }));
  while (hub.rounds.hasWork || !burst.every(({ ended }) => ended)) {
    const startedMs = member.busyMs();
    servers.turn();
    ok(member.busyMs() - startedMs < 70, `a turn took ${member.busyMs() - startedMs} ms`);
  }
  const expected = burst.map((_, i) => BigInt(first + i));
  for (const { responses } of crowd)
    deepEqual(
      responses.flatMap(({ events }) => events.map(({ kv }) => kv?.modRevision)),
      expected,
    );
});

test('watchers of previous values keep up with a bulk load, and requests for progress are answered', () => {
  const servers = new MemoryServers(1);
  const watch = (range: object) =>
    servers.call(1, Watch.method.watch, { requestUnion: { case: 'createRequest', value: range } });
  const single = watch({ ...under('k'), prevKv: true });
  const crowd = Array.from({ length: 15 }, (_, i) => watch({ ...under('k'), prevKv: i > 0 }));
  const { hub, store } = timed(servers, { eventMs: 0.004 }).assembled;
  const [watcher] = servers.member(1).server.services.watch.streams[0]?.watchers.values() ?? [];
  const writers = Array.from({ length: 16 }, (_, i) => servers.call(1, KV.method.txn, puts(`k${i}`, 128)));
  let [lag, requested] = [0, 0];
  while (store.revision < 150) {
    for (const [i, { ended }] of writers.entries())
      if (ended) writers[i] = servers.call(1, KV.method.txn, puts(`k${i}`, 128));
    servers.turn();
    for (const { sent } of crowd) sent.length = 0;
    if (watcher === undefined || watcher.state === 'synced') continue;
    lag = Math.max(lag, store.revision - watcher.next);
    if (requested++ === 0) single.say({ requestUnion: { case: 'progressRequest', value: {} } });
  }
  servers.until(() => !hub.rounds.hasWork && writers.every(({ ended }) => ended), 'the end of the load');
  ok(requested > 0 && lag < 32, `${lag} revisions behind`);
  equal(single.responses.filter(({ watchId }) => watchId === -1n).length, 1);
});
