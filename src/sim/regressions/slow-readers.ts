/** Bugs that Quorate once had when a response was still being read after several compactions, or after a snapshot. */
import { create, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { RangeRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { assert } from '../checkers/checker.js';
import { WireConnection } from '../clients/calls.js';
import { op } from '../clients/random-client.js';
import { readShapes, SlowReader } from '../clients/slow-reader.js';
import type { Scenario } from '../runs/scenario.js';
import type { ScriptedCluster } from '../runs/scripted-cluster.js';

/** More keys than a range read buffers at once. They are long, so that even a response without values is large. */
const keys = Array.from({ length: 1200 }, (_, at) => `${String(at).padStart(4, '0')}/${'k'.repeat(110)}`);
const putsPerTxn = 120;
const lease = 7n;
const rangePath = '/etcdserverpb.KV/Range';

/** Always picks the first choice, which gives a connection the smallest window. */
class FirstChoice extends Random {
  override pick<T>(choices: readonly T[]): T {
    return choices[0] as T;
  }
}

export const slowReaders: readonly Scenario[] = [
  {
    name: 'a range that a snapshot interrupts in the middle of its message ends as Unavailable for its client',
    cluster: { world: { blockBytes: 4096, fileBytes: 1 << 20, segmentBytes: 1 << 20 } },
    /** The status is sent although a part of the message has been sent. */
    fault({ server }) {
      const method = server.services.methods.get(rangePath);
      if (method === undefined) return;
      const { message } = method;
      method.message = (call, ...request) =>
        message.call(method, Object.defineProperty(call, 'isInMessage', { value: false }), ...request);
    },
    violation: /an interrupted range ends with unexpected EOF/,
    async play(cluster) {
      const { leader, follower, schedule } = cluster;
      for (let i = 0; i < 30; i++) cluster.clientOf(leader).put(`large${i}`, 'v'.repeat(15_000));
      await cluster.settle();
      const host = cluster.hostOf(follower);
      const enter = cluster.enter.bind(cluster);
      const wire = new WireConnection(host, { schedule, random: new FirstChoice(1), enter, onReceive() {} });
      const call = wire.call(rangePath, {});
      const everyKey = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), serializable: true };
      call.write(toBinary(RangeRequestSchema, create(RangeRequestSchema, everyKey)));
      await cluster.run(1000);
      await cluster.fallBehind(follower);
      cluster.network.openAll();
      await cluster.until(() => cluster.checker.received > 0, 'a snapshot');
      for (let rounds = 0; rounds < 10_000 && !call.ended; rounds++) {
        wire.flush();
        await cluster.run(5);
      }
      assert(call.status?.code === grpcCode.unavailable, () => `an interrupted range ends with ${call.status?.text}`);
    },
  },
  {
    name: 'a slow reader of any request gets its whole response across several compactions',
    cluster: { size: 1, snapshotCount: 100 },
    /** A reader is given the view of the newest compaction, which lacks what earlier ones have dropped. */
    fault({ assembled: { store } }) {
      store.pins.viewOf = () => store.pins.viewAt(store.keptRevision - 1)?.view;
    },
    violation: /a view has every value of a detached reader|a slow \w+, line/,
    async play(cluster) {
      const { leader, random, checker } = cluster;
      const [host, client] = [cluster.hostOf(leader), cluster.clientOf(leader)];
      // Lower the buffer limit, because a write's response is read lazily only if it exceeds that limit.
      Object.assign(host.assembled.kv.limits, { bufferedBytesMax: 50_000 });
      const deps = { random, host, keys, store: checker.model.store, enter: cluster.enter.bind(cluster) };
      const readers: SlowReader[] = [];
      client.leases.grant(lease, 3600);
      await writeAll(cluster);
      for (let round = 0; round < 3; round++) {
        await writeAll(cluster);
        for (const shape of round < 2 ? readShapes : []) {
          const reader = new SlowReader(deps, shape);
          await cluster.run(300);
          reader.computeExpected();
          readers.push(reader);
        }
        const oldest = Math.max(1, deps.store.compacted) + 1;
        client.kv.compact(round === 0 ? oldest + random.below(checker.revision - oldest) : checker.revision, true);
        for (const reader of readers) if (random.oneIn(2)) reader.readPart();
        await cluster.awaitResponses();
      }
      while (readers.some(({ ended }) => !ended)) {
        for (const reader of readers) reader.readPart();
        await cluster.run(5);
      }
      for (const reader of readers) reader.check();
    },
  },
];

async function writeAll(cluster: ScriptedCluster): Promise<void> {
  const { random, leader } = cluster;
  const put = (key: string) =>
    op('requestPut', {
      key: utf8(key),
      value: utf8(`${random.below(1000)}`.padEnd(120, '.')),
      lease: random.oneIn(3) ? lease : 0n,
    });
  for (let from = 0; from < keys.length; from += putsPerTxn)
    cluster.clientOf(leader).kv.txn({ success: keys.slice(from, from + putsPerTxn).map(put) });
  await cluster.awaitResponses();
}
