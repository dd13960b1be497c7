// @ts-check
/** Sends the same requests to every member of a loaded cluster, and expects the same responses. */
import { isDeepStrictEqual } from 'node:util';
import { Cluster, KV, Lease, Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { despiteElections } from '../elections.js';
import { plain } from '../history/messages.js';
import { pageOf } from '../page.js';
import { nowMs } from './timeline.js';

/** @import { ResponseHeader } from '../../../dist/gen/etcdserverpb/rpc_pb.js' */
/** @import { CallError } from '../client.js' */
/** @import { LoadedCluster } from './loaded-cluster.js' */
/** @import { Node } from './node.js' */

const timeoutMs = 60_000;
const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), serializable: true };
const show = (/** @type {unknown} */ message) => JSON.stringify(plain(message)).slice(0, 3000);

/**
 * Waits until every member holds exactly the leases that must remain, apart from those that may.
 *
 * @param {LoadedCluster} cluster
 * @param {{ must: string[], may: string[] }} leases
 */
export async function awaitLeaseEnds(cluster, { must, may }) {
  for (const node of cluster.nodes) {
    /** @type {string[] | undefined} */
    let held;
    await cluster.waitFor(
      () => `${node} to hold the leases ${must}, not ${held}`,
      async () => {
        const list = await node.call(Lease.method.leaseLeases, {}).catch(() => undefined);
        held = list?.leases.map(({ ID }) => String(ID));
        return held?.every((id) => must.includes(id) || may.includes(id)) && must.every((id) => held?.includes(id));
      },
    );
  }
}

/** @param {LoadedCluster} cluster Its load must have stopped. */
export async function compareMembers(cluster) {
  for (const linearizable of [true, false])
    await same(cluster, 'the members', (node) => node.call(Cluster.method.memberList, { linearizable }));
  await same(cluster, 'the keys', (node) => node.call(KV.method.range, everything));
  const { alarms = [] } = (await same(cluster, 'the alarms', (node) => node.call(Maintenance.method.alarm, {}))) ?? {};
  if (alarms.length > 0) cluster.problems.push(`alarms: ${show(alarms)}`);
  await compareLeases(cluster);
  await compareHashes(cluster);
  // Elections may still happen on a busy machine.
  let problems = [''];
  await cluster.waitFor(
    () => `the members to agree about each other:\n${problems.join('\n')}`,
    async () => {
      problems = await statusProblems(cluster);
      return problems.length === 0;
    },
  );
}

/**
 * Only the member id in the header may differ. Returns the first response.
 *
 * @template {{ header?: ResponseHeader | undefined }} T
 * @param {LoadedCluster} cluster
 * @param {string} what
 * @param {(node: Node) => Promise<T>} ask
 */
async function same(cluster, what, ask) {
  /** @type {T | undefined} */
  let first;
  for (const node of cluster.nodes) {
    const response = await despiteElections(() => ask(node)).catch((/** @type {Error} */ { message }) => {
      cluster.problems.push(`${node} does not tell ${what}: ${message}`);
    });
    if (response === undefined) continue;
    const { header } = response;
    if (header?.memberId === node.id) header.memberId = 0n;
    else cluster.problems.push(`${node} reports the member id ${header?.memberId}`);
    cluster.count('responses of members compared');
    first ??= response;
    if (!isDeepStrictEqual(response, first))
      cluster.problems.push(`${what} differ: ${show(first)}, ${node}: ${show(response)}`);
  }
  return first;
}

/** @param {LoadedCluster} cluster */
async function compareLeases(cluster) {
  const list = await same(cluster, 'the leases', async (node) => {
    const response = await node.call(Lease.method.leaseLeases, {});
    response.leases.sort((a, b) => (a.ID < b.ID ? -1 : 1));
    return response;
  });
  for (const { ID } of list?.leases ?? []) {
    await same(cluster, `the details of lease ${ID}`, async (node) => {
      const { TTL, ...response } = await node.call(Lease.method.leaseTimeToLive, { ID, keys: true });
      if (TTL <= 0 || TTL > Number(response.grantedTTL) + cluster.leaseGraceSeconds)
        cluster.problems.push(`${node} says that lease ${ID} has ${TTL} s of ${response.grantedTTL} left`);
      response.keys.sort(Buffer.compare);
      return response;
    });
  }
}

/**
 * Compares the hashes at the newest revision, at the oldest one left, and at some in between.
 *
 * @param {LoadedCluster} cluster
 */
async function compareHashes(cluster) {
  const { known, compacted } = await cluster.load.progress();
  const between = Array.from({ length: 6 }, () => compacted + cluster.random.below(Math.max(1, known - compacted)));
  for (const revision of [0, known, compacted, compacted + 1, ...between]) {
    const hashes = await hashesAt(cluster, revision, (node, { message }) => {
      cluster.problems.push(`${node} does not tell the hash of revision ${revision}: ${message}`);
    });
    // A member that performed the compaction returns the hash from that time for its revision. A member that has
    // received a snapshot since computes a new one.
    if (hashes.size > 1 && revision !== compacted)
      cluster.problems.push(`revision ${revision} is hashed after different compactions: ${[...hashes.keys()]}`);
  }
}

/**
 * Compares hashes while the load goes on, at a revision that all members should have.
 *
 * @param {LoadedCluster} cluster
 */
export async function compareHashesUnderLoad(cluster) {
  const revision = (await cluster.load.progress()).known - 20;
  await hashesAt(cluster, revision, async (node, { code, message: text }, beganMs) => {
    const endedMs = nowMs();
    const isCompacted = text.endsWith('has been compacted') && revision < (await cluster.load.progress()).compacted;
    const excuse = isCompacted || text.endsWith('is a future revision') ? text : '';
    cluster.timeline.failures.push({ member: node.name, what: 'HashKV', beganMs, endedMs, code, text, excuse });
  });
}

/**
 * Hashes after the same compaction must be equal. Returns them by that compaction.
 *
 * @param {LoadedCluster} cluster
 * @param {number} revision
 * @param {(node: Node, error: CallError, beganMs: number) => void | Promise<void>} onError
 */
async function hashesAt(cluster, revision, onError) {
  /** @type {Map<bigint, string>} */
  const hashes = new Map();
  for (const node of cluster.present()) {
    const beganMs = nowMs();
    const response = await node
      .call(Maintenance.method.hashKV, { revision: BigInt(revision) })
      .catch((error) => onError(node, error, beganMs));
    if (response === undefined) continue;
    const hash = `${response.hash} at ${response.hashRevision}`;
    const first = hashes.get(response.compactRevision);
    if (first === undefined) hashes.set(response.compactRevision, hash);
    else if (hash === first) cluster.count('hashes compared');
    else cluster.problems.push(`the hashes of revision ${revision} differ: ${first}, ${node}: ${hash}`);
  }
  return hashes;
}

/** @param {LoadedCluster} cluster */
async function statusProblems({ nodes }) {
  const problems = [];
  const views = new Set();
  for (const node of nodes) {
    const status = await node.status(timeoutMs);
    if (status === undefined || status.errors.length > 0 || status.isLearner)
      problems.push(`${node}: ${show(status ?? {})}`);
    views.add(
      `leader ${status?.leader}, term ${status?.raftTerm}, ${status?.version}, storage ${status?.storageVersion}`,
    );
    const page = async (/** @type {string} */ path) =>
      JSON.parse((await pageOf(node.member.port, path, timeoutMs)) ?? '{}');
    const [version, health] = [await page('/version'), await page('/health')];
    if (version.etcdcluster !== '3.7.0' || version.etcdserver !== '3.7.5') problems.push(`${node}: ${show(version)}`);
    if (health.health !== 'true') problems.push(`${node} is not healthy`);
  }
  return views.size === 1 ? problems : [...problems, ...views];
}
