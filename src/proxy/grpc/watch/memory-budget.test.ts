// Proves: the budget counts what cached events really take, whatever their size, and follows the memory limit.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { utf8 } from '../../../base/bytes.js';
import { proxyPlanOf } from '../../../base/memory-plan.js';
import { EventEventType, WatchResponse } from '../../../gen/api.js';
import { encode } from '../../../wire/proto/table-codec.js';
import { Namespace } from '../namespace.js';
import { decodeUpstream, type EventBatch } from './event-batch.js';
import { MemoryBudget } from './memory-budget.js';

setFlagsFromString('--expose-gc --no-concurrent-array-buffer-sweeping');
const collect: () => void = runInNewContext('gc');

function usedBytes(): number {
  collect();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

for (const [responses, eventsEach, valueBytes] of [
  [20_000, 1, 1],
  [200, 1000, 1],
  [100, 1, 100_000],
] as const)
  test(`responses with ${eventsEach} events of ${valueBytes} bytes`, (t) => {
    const header = { clusterId: 2n ** 63n, memberId: 2n ** 62n, revision: 1e6, raftTerm: 2 };
    const kv = { key: utf8('nodes/1/heartbeat'), value: new Uint8Array(valueBytes), modRevision: 1e6 };
    const bytes = encode(WatchResponse, { header, events: Array(eventsEach).fill({ kv }) });
    const budget = new MemoryBudget(() => Number.POSITIVE_INFINITY);
    const owner = { batches: [] as EventBatch[], dropOldest() {} };
    const before = usedBytes();
    while (owner.batches.length < responses) {
      const batch = decodeUpstream(bytes.slice()).batch as EventBatch;
      owner.batches.push(batch);
      budget.cache(batch, owner);
    }
    const [taken, counted] = [usedBytes() - before, budget.cachedBytes].map((all) => Math.round(all / responses));
    t.diagnostic(`each takes ${taken} bytes, and counts as ${counted}`);
    // The allocator's own data for each buffer is not measured.
    ok(Number(taken) < 1.1 * Number(counted) && Number(taken) > 0.5 * Number(counted), `${taken} for ${counted}`);
  });

test('the budget is an eighth of the memory limit, up to 128 MiB', () => {
  deepEqual(
    [256, 512, 65_536].map((limitMib) => proxyPlanOf(limitMib * 2 ** 20).eventBytes / 2 ** 20),
    [32, 64, 128],
  );
});

test('a namespace is removed from events in place, without garbage', () => {
  // The lengths of some messages get a byte shorter.
  const sizes = [...Array.from({ length: 80 }, (_, at) => 50 + at), ...Array<number>(10).fill(1_000_000)];
  const eventsOf = (prefix: string) =>
    sizes.map((size, at) => {
      const kv = { key: utf8(`${prefix}${at}`), value: new Uint8Array(size).fill(at), modRevision: 2 };
      return at % 2 ? { kv } : { type: EventEventType.DELETE, kv: { key: kv.key, modRevision: 2 }, prevKv: kv };
    });
  const bytes = encode(WatchResponse, { events: eventsOf('ns/') }).slice();
  usedBytes();
  const before = process.memoryUsage().arrayBuffers;
  const { batch, events } = decodeUpstream(bytes, new Namespace(utf8('ns/')));
  ok(process.memoryUsage().arrayBuffers - before < 100_000);
  ok(batch?.bytes.buffer === bytes.buffer);
  ok(Buffer.compare(batch.bytes, encode(WatchResponse, { events: eventsOf('') })) === 0);
  deepEqual(events[0]?.kv?.key, utf8('ns/0'), 'the channel checks for a restore with this key');
});
