/**
 * `node tests/e2e/history/run.js [--revisions 1000000] [--kind etcd,quorate] [--judge-times]`: tests a key with a long
 * history on a real server.
 *
 *     puts, pairs of puts, never compacted -> old gets -> watches with previous values -> a hash -> compactions
 *     -> many long keys, deleted at once under a watch -> a hash, a compaction
 *     -> large values, defragmented under probes, puts and gets -> a restart
 *
 * Every step must return correct results. Meanwhile another client reads, and its longest wait is printed along with
 * the server's memory. `--judge-times`, for a quiet machine, fails if it ever waits longer than `waitMsMax`.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { fromBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../../dist/base/bytes.js';
import { UnaryClient } from '../../../dist/client/unary.js';
import { KV, Maintenance, Watch, WatchRequestSchema } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Event_EventType } from '../../../dist/gen/mvccpb/kv_pb.js';
import { CallHead } from '../../../dist/wire/grpc/client.js';
import { grpcCode } from '../../../dist/wire/grpc/service.js';
import { root } from '../../../tools/run.js';
import { encoded } from '../../harness/client.js';
import { startMember } from '../../harness/member.js';
import { residentMiB } from '../../harness/resource-usage.js';
import { processScope } from '../../harness/scope.js';
import { answeredMeanwhile } from './defragmentation.js';

const key = utf8('key');
const value = new Uint8Array(100).fill(120);
const patienceMs = 600_000;
const waitMsMax = 100;
const putsAtOnce = 500;
const watchersMany = 20;
/** etcd sends at most 10,000 events per second to a watcher that catches up. */
const watchedMax = 100_000;
const deletedMax = 100_000;

const { values: options } = parseArgs({
  options: {
    revisions: { type: 'string', default: '20000' },
    kind: { type: 'string', default: 'quorate' },
    'judge-times': { type: 'boolean', default: false },
  },
});
const revisions = Number(options.revisions);
const kinds = options.kind.split(',');
const faults = [];
for (const kind of kinds) await measure(kind);
for (const fault of faults) console.log(`WRONG: ${fault}`);
process.exit(faults.length === 0 ? 0 : 1);

function expect(holds, fault) {
  if (!holds) faults.push(fault);
}

async function measure(kind) {
  const flags = ['--log-level=error', '--quota-backend-bytes=8589934592'];
  const server = await startMember(processScope, { program: kind, flags });
  const client = await UnaryClient.dial(server.url);
  const call = async (method, request) => {
    const path = `/${method.parent.typeName}/${method.name}`;
    const bytes = encoded(method.input, request);
    for (;;) {
      try {
        return fromBinary(method.output, await client.call(path, bytes, patienceMs));
      } catch (error) {
        // A very busy server may give up on a write. Repeating it can add one more revision, which does no harm.
        if (error.code !== grpcCode.unavailable) throw error;
      }
    }
  };
  const others = fork(join(root, 'tests', 'e2e', 'history', 'others.js'), [String(server.port)]);
  await once(others, 'message');
  const step = async (name, work) => {
    others.send('look');
    await once(others, 'message');
    const beganMs = performance.now();
    await work();
    const tookMs = performance.now() - beganMs;
    others.send('look');
    const [waitedMs] = await once(others, 'message');
    const memory = `${Math.round(residentMiB(String(server.process.pid)))} MiB`;
    console.log(
      `${kind.padEnd(8)} ${name.padEnd(34)} ${tookMs.toFixed(0).padStart(8)} ms   others waited ${waitedMs.toFixed(1).padStart(7)} ms at most   ${memory}`,
    );
    const judged = options['judge-times'] && kind === 'quorate';
    expect(!judged || waitedMs <= waitMsMax, `${name}: others waited ${waitedMs.toFixed(0)} ms`);
  };
  await steps({ call, client, step, kind });
  await deletion({ call, client, step });
  const answered = await answeredMeanwhile({ call, port: server.port, step, mustAnswer: kind === 'quorate' });
  for (const [name, count] of Object.entries(answered))
    expect(kind === 'etcd' || count > 0, `${name} was not answered during the defragmentation`);
  console.log(`${kind.padEnd(8)} ${'answered meanwhile'.padEnd(34)} ${JSON.stringify(answered)}`);
  others.disconnect();
  client.close();
  const beganMs = performance.now();
  await server.restart();
  console.log(
    `${kind.padEnd(8)} ${'stop and start'.padEnd(34)} ${(performance.now() - beganMs).toFixed(0).padStart(8)} ms`,
  );
  await server.stop();
}

async function steps({ call, client, step, kind }) {
  const followed = async (from, count) => {
    const { events, faultAt } = await follow(client, from, count);
    expect(
      events >= count && faultAt === 0,
      `${kind}: ${events} events from revision ${from}, first wrong one at ${faultAt}`,
    );
  };
  await step('puts', () => inParallel(revisions, () => call(KV.method.put, { key, value })));
  await step('1000 gets at old revisions', async () => {
    for (let i = 0; i < 1000; i++) {
      const revision = BigInt(2 + Math.floor((revisions * i) / 1000));
      const { kvs } = await call(KV.method.range, { key, revision });
      expect(kvs[0]?.modRevision === revision && kvs[0].version === revision - 1n, `a get at ${revision}`);
    }
  });
  const watchedCount = Math.min(revisions - 1, watchedMax);
  await step('1 watcher, previous values', () => followed(2, watchedCount));
  await step(`${watchersMany} watchers, previous values`, () =>
    Promise.all(Array.from({ length: watchersMany }, (_, i) => followed(2 + 100 * i, watchedCount >>> 3))),
  );
  const pairs = Math.floor(revisions / 2);
  await step('transactions of two puts', () =>
    inParallel(pairs, () => {
      const puts = ['one', 'two'].map((name) => ({
        request: { case: 'requestPut', value: { key: utf8(name), value } },
      }));
      return call(KV.method.txn, { success: puts });
    }),
  );
  await step('a hash of all', () => call(Maintenance.method.hashKV, {}));
  await step('a compaction to the middle', () =>
    call(KV.method.compact, { revision: BigInt(revisions >>> 1), physical: true }),
  );
  await step('a hash after it', () => call(Maintenance.method.hashKV, {}));
  const { header } = await call(KV.method.range, { key });
  await step('a compaction to the end', () => call(KV.method.compact, { revision: header.revision, physical: true }));
  await step('a hash after it', () => call(Maintenance.method.hashKV, {}));
}

/** Deletes many keys in one revision. It may span several segments, because its tombstones contain the keys. */
async function deletion({ call, client, step }) {
  const count = Math.min(revisions / 4, deletedMax);
  const [first, end] = [utf8('long/'), utf8('long0')];
  let made = 0;
  await step(`puts of ${count} long keys`, () =>
    inParallel(count, () => call(KV.method.put, { key: utf8(`long/${made++}`.padEnd(1400, '-')), value })),
  );
  await step('their deletion, watched', async () => {
    let [deleted, previous] = [0, 0];
    // The watch starts at the next revision, so it does not matter when it is established.
    const { header } = await call(KV.method.range, { key });
    const create = { key: first, rangeEnd: end, prevKv: true, startRevision: header.revision + 1n };
    const seen = watch(client, create, ({ type, prevKv }) => {
      if (type === Event_EventType.DELETE) deleted++;
      if (prevKv !== undefined) previous++;
      return deleted < count;
    });
    await call(KV.method.deleteRange, { key: first, rangeEnd: end });
    await seen;
    expect(previous === count, `${previous} previous values of ${count} deletions`);
  });
  await step('a hash after it', () => call(Maintenance.method.hashKV, {}));
  const { header } = await call(KV.method.range, { key });
  await step('a compaction after it', () => call(KV.method.compact, { revision: header.revision, physical: true }));
}

/** Runs `work` this many times, several hundred at once. */
async function inParallel(times, work) {
  let left = times;
  const one = async () => {
    while (left-- > 0) await work();
  };
  await Promise.all(Array.from({ length: putsAtOnce }, one));
}

/**
 * Watches the key from a revision until at least `count` events have arrived. `faultAt` is the first revision with an
 * unexpected event, or 0.
 */
async function follow(client, from, count) {
  const found = { events: 0, faultAt: 0 };
  await watch(client, { key, startRevision: BigInt(from), prevKv: true }, ({ kv, prevKv }) => {
    const revision = from + found.events++;
    const previous = revision === 2 ? undefined : BigInt(revision - 1);
    const isRight = kv.modRevision === BigInt(revision) && prevKv?.modRevision === previous;
    if (!isRight && found.faultAt === 0) found.faultAt = revision;
    return found.events < count;
  });
  return found;
}

/** Passes each event to `take` until it returns false. */
function watch(client, create, take) {
  return new Promise((resolve) => {
    const call = client.connection.open(new CallHead('/etcdserverpb.Watch/Watch', client.authority), {
      message: (_call, bytes, start, end) => {
        const { events } = fromBinary(Watch.method.watch.output, bytes.slice(start, end));
        const wanted = events.map(take);
        if (wanted.includes(false)) call.cancel();
      },
      ended: resolve,
    });
    call.send(encoded(WatchRequestSchema, { requestUnion: { case: 'createRequest', value: create } }));
  });
}
