// @ts-check
/** The requests whose cost is counted. Their keys, values and times are the same in every run. */
import { equal, ok } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { utf8 } from '../../dist/base/bytes.js';
import { Compare_CompareTarget, KV, Lease, Maintenance, Watch } from '../../dist/gen/etcdserverpb/rpc_pb.js';

/**
 * @typedef {import('./stepped-cluster.js').SteppedCluster} Cluster
 * @typedef {object} Load
 * @property {number} turns How many are counted.
 * @property {number} warmUp How many run before.
 * @property {number} requests The number in each turn.
 * @property {(cluster: Cluster) => Promise<(turn: number) => Promise<unknown>>} prepare
 */

/** The time between two turns. */
export const turnMs = 2;

const digest = (/** @type {number} */ n) => createHash('sha256').update(String(n)).digest('hex');
const fields = Array.from({ length: 40 }, (_, i) =>
  [0, 1, 2].map((j) => `"f:${btoa(digest(-3 * i - j)).slice(0, 24)}":{}`).join(),
);

/** Like a Kubernetes object, a value is a common structure around digests of its own. */
function objectOf(/** @type {number} */ n, /** @type {number} */ bytes) {
  let text = '';
  for (let i = 0; text.length < bytes; i++)
    text += `${fields[i % fields.length]},"id":"${i % 4 === 0 ? digest(1000 * n + i) : n % (i + 7)}"`;
  return utf8(text.slice(0, bytes));
}

const keyOf = (/** @type {string} */ kind, /** @type {number} */ n) =>
  utf8(`/registry/${kind}/default/web-${digest(n).slice(0, 10)}`);
const rangeOf = (/** @type {string} */ kind) => ({
  key: utf8(`/registry/${kind}/`),
  rangeEnd: utf8(`/registry/${kind}0`),
});

/** @type {(cluster: Cluster, kind: string, batch: { turn: number, size: number, bytes: number, keys?: number }) => Promise<bigint>} */
async function putBatch(cluster, kind, { turn, size, bytes, keys = 2000 }) {
  const put = (/** @type {number} */ n) =>
    cluster.open(KV.method.put).ask({ key: keyOf(kind, n % keys), value: objectOf(n, bytes) });
  const responses = await Promise.all(Array.from({ length: size }, (_, i) => put(turn * size + i)));
  return responses.at(-1)?.header?.revision ?? 0n;
}

/** @satisfies {Record<string, Load>} */
export const loads = {
  put: {
    ...{ turns: 500, warmUp: 4000, requests: 1 },
    prepare: async (cluster) => (turn) => putBatch(cluster, 'leases', { turn, size: 1, bytes: 256 }),
  },
  batch: {
    ...{ turns: 100, warmUp: 400, requests: 50 },
    prepare: async (cluster) => (turn) => putBatch(cluster, 'events', { turn, size: 50, bytes: 256 }),
  },
  kubernetes: {
    ...{ turns: 500, warmUp: 4000, requests: 1 },
    async prepare(cluster) {
      const watch = cluster.open(Watch.method.watch);
      await watch.ask({ requestUnion: { case: 'createRequest', value: { ...rangeOf('pods'), prevKv: true } } });
      const revisions = new BigInt64Array(500);
      return async (turn) => {
        const at = turn % revisions.length;
        const key = keyOf('pods', at);
        const updated = cluster.open(KV.method.txn).ask({
          compare: [
            {
              key,
              target: Compare_CompareTarget.MOD,
              targetUnion: { case: 'modRevision', value: revisions[at] ?? 0n },
            },
          ],
          success: [{ request: { case: 'requestPut', value: { key, value: objectOf(turn, 1500) } } }],
          failure: [{ request: { case: 'requestRange', value: { key } } }],
        });
        const [{ succeeded, header }] = await Promise.all([updated, watch.next()]);
        ok(succeeded);
        revisions[at] = header?.revision ?? 0n;
      };
    },
  },
  fanOut: {
    ...{ turns: 100, warmUp: 1000, requests: 1 },
    async prepare(cluster) {
      const watches = Array.from({ length: 100 }, () => cluster.open(Watch.method.watch));
      for (const watch of watches) await watch.ask({ requestUnion: { case: 'createRequest', value: rangeOf('pods') } });
      return (turn) =>
        Promise.all([
          putBatch(cluster, 'pods', { turn, size: 1, bytes: 256 }),
          ...watches.map(async (watch) => equal((await watch.next()).events.length, 1)),
        ]);
    },
  },
  get: {
    ...{ turns: 500, warmUp: 4000, requests: 1 },
    async prepare(cluster) {
      await putBatch(cluster, 'secrets', { turn: 0, size: 100, bytes: 256 });
      return async (turn) =>
        equal((await cluster.open(KV.method.range).ask({ key: keyOf('secrets', turn % 100) })).count, 1n);
    },
  },
  page: {
    ...{ turns: 50, warmUp: 200, requests: 1 },
    async prepare(cluster) {
      for (let turn = 0; turn < 20; turn++) await putBatch(cluster, 'nodes', { turn, size: 50, bytes: 256 });
      return async () =>
        equal((await cluster.open(KV.method.range).ask({ ...rangeOf('nodes'), limit: 500n })).kvs.length, 500);
    },
  },
  /** A list of twenty pages at one revision, with a write before each page. */
  pinnedPage: {
    ...{ turns: 60, warmUp: 200, requests: 1 },
    async prepare(cluster) {
      for (let turn = 0; turn < 200; turn++)
        await putBatch(cluster, 'nodes', { turn, size: 50, bytes: 256, keys: 10_000 });
      let request = { ...rangeOf('nodes'), limit: 500n, revision: 0n };
      return async (turn) => {
        const revision = await putBatch(cluster, 'leases', { turn, size: 1, bytes: 256 });
        if (turn % 20 === 0) request = { ...request, ...rangeOf('nodes'), revision };
        const { kvs, count } = await cluster.open(KV.method.range).ask(request);
        equal(Number(count), 10_000 - 500 * (turn % 20));
        request.key = Uint8Array.of(...(kvs.at(-1)?.key ?? []), 0);
      };
    },
  },
  /** Each compaction drops one revision, and keeps 2,000 compressed values. */
  compaction: {
    ...{ turns: 10, warmUp: 40, requests: 1 },
    async prepare(cluster) {
      const compact = async (/** @type {number} */ turn) => {
        const revision = await putBatch(cluster, 'pods', { turn, size: 1, bytes: 3000 });
        await cluster.open(KV.method.compact).ask({ revision, physical: true });
      };
      for (let turn = 0; turn < 40; turn++) await putBatch(cluster, 'pods', { turn, size: 50, bytes: 3000 });
      // A defragmentation compresses the file, once that has a dropped row.
      await compact(0);
      await cluster.open(Maintenance.method.defragment).ask({});
      return compact;
    },
  },
  renewal: {
    ...{ turns: 500, warmUp: 4000, requests: 1 },
    async prepare(cluster) {
      const { ID } = await cluster.open(Lease.method.leaseGrant).ask({ ID: 1n, TTL: 600n });
      const stream = cluster.open(Lease.method.leaseKeepAlive);
      return async () => equal((await stream.ask({ ID })).TTL, 600n);
    },
  },
  /** 440 turns fill a value file and end with a compaction. A file is compressed once the next one is a quarter full. */
  overwrites: {
    ...{ turns: 440, warmUp: 580, requests: 50 },
    prepare: async (cluster) => async (turn) => {
      const revision = await putBatch(cluster, 'pods', { turn, size: 50, bytes: 3000 });
      if (turn >= 579 && (turn - 579) % 440 === 0)
        await cluster.open(KV.method.compact).ask({ revision: revision - 20_000n, physical: true });
    },
  },
};
