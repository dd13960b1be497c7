// Proves: under a steady load, readers do not starve applying, and applying does not outrun watchers.
import { equal, ok } from 'node:assert/strict';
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

test('a large deletion gets a share of each turn in proportion to its reads', () => {
  const turnsBeside = (readers: number) => {
    const servers = new MemoryServers(1);
    for (let i = 0; i < 80; i++) servers.call(1, KV.method.txn, puts(i < 4 ? `read${i}` : `gone${i}`, 125));
    servers.settle();
    const deletion = servers.call(1, KV.method.deleteRange, under('gone'));
    let turns = 0;
    for (; !deletion.ended; turns++) {
      for (let i = 0; i < readers; i++) servers.call(1, KV.method.range, under('read'));
      servers.turn();
    }
    return turns;
  };
  const [alone, beside] = [turnsBeside(0), turnsBeside(100)];
  ok(beside < alone / 3, `${beside} turns beside readers, and ${alone} alone`);
});

test('watchers of previous values keep up with a bulk load, and requests for progress are answered', () => {
  const servers = new MemoryServers(1);
  const watch = (range: object) =>
    servers.call(1, Watch.method.watch, { requestUnion: { case: 'createRequest', value: range } });
  const crowd = [true, false].map((prevKv) => watch({ ...under('k'), prevKv }));
  const single = watch({ key: utf8('k0/0'), prevKv: true });
  const { hub, store } = servers.member(1).parts;
  const [watcher] = servers.member(1).server.services.watch.streams.at(-1)?.watchers.values() ?? [];
  const writers = Array.from({ length: 16 }, (_, i) => servers.call(1, KV.method.txn, puts(`k${i}`, 128)));
  let [lag, asked] = [0, 0];
  while (store.revision < 300) {
    for (const [i, { ended }] of writers.entries())
      if (ended) writers[i] = servers.call(1, KV.method.txn, puts(`k${i}`, 128));
    servers.turn();
    for (const { sent } of crowd) sent.length = 0;
    if (watcher === undefined || watcher.state === 'synced') continue;
    lag = Math.max(lag, store.revision - watcher.next);
    if (asked++ === 0) single.say({ requestUnion: { case: 'progressRequest', value: {} } });
  }
  servers.until(() => !hub.isBehind && writers.every(({ ended }) => ended), 'the end of the load');
  ok(asked > 0 && lag < 32, `${lag} revisions behind`);
  equal(single.answers.filter(({ watchId }) => watchId === -1n).length, 1);
});
