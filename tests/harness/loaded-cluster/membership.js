// @ts-check
/** Adds members to a loaded cluster, and removes them. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { grpcCode } from '../../../dist/wire/grpc/service.js';
import { leaderless } from '../elections.js';

/** @import { CallError } from '../client.js' */
/** @import { LoadedCluster } from './loaded-cluster.js' */
/** @import { Node } from './node.js' */

const { memberAdd, memberList, memberPromote, memberRemove } = Cluster.method;
const changeTimeoutMs = 10_000;
/** Errors that etcd returns until all members have been connected for five seconds, or until a learner has caught up. */
const notYet = [
  'etcdserver: unhealthy cluster',
  'etcdserver: can only promote a learner member which is in sync with leader',
  'etcdserver: re-configuration failed due to not enough started members',
];

/**
 * Adds a member as a voter, or as a learner that is then promoted, and waits until it has caught up.
 *
 * @param {LoadedCluster} cluster
 * @param {Node} node From `cluster.create`.
 */
export async function addMember(cluster, node, { isLearner = false } = {}) {
  const { peerUrl } = node.member;
  await change(cluster, 'etcdserver: Peer URLs already exists', (through) =>
    through.call(memberAdd, { peerURLs: [peerUrl], isLearner }, changeTimeoutMs),
  );
  // The new member may ask any of them, and must find itself in the list.
  for (const other of cluster.present()) {
    await cluster.waitFor(`${other} to know ${node}`, async () => {
      const list = await other.call(memberList, {}, changeTimeoutMs).catch(() => undefined);
      return list?.members.some(({ peerURLs }) => peerURLs.includes(peerUrl));
    });
  }
  await cluster.markAbsent(node);
  await cluster.start(node);
  if (isLearner) await promote(cluster, node);
  await cluster.markPresent(node);
  cluster.count(`members of ${node.program} added`);
  cluster.say(`${node} added${isLearner ? ', first as a learner' : ''}`);
}

/**
 * @param {LoadedCluster} cluster
 * @param {Node} node
 */
async function promote(cluster, node) {
  if ((await node.status())?.isLearner === false) throw new Error(`${node} votes before it is promoted`);
  const made = 'etcdserver: can only promote a learner member';
  // A follower of either kind asks the leader again if it gets no answer. So even a single call can find that it has
  // already promoted the member.
  await change(cluster, made, (through) =>
    through.call(memberPromote, { ID: node.id }, changeTimeoutMs).catch((/** @type {Error} */ error) => {
      if (!error.message.endsWith(made)) throw error;
    }),
  );
  await cluster.waitFor(`${node} to vote`, async () => (await node.status())?.isLearner === false);
}

/**
 * Removes a member. If it runs, its process must then exit by itself with 0.
 *
 * @param {LoadedCluster} cluster
 * @param {Node} node
 */
export function removeMember(cluster, node) {
  return cluster.exclusively(async () => {
    const { member } = node;
    const process = member.shouldRun ? member.process : undefined;
    await cluster.markAbsent(node);
    member.shouldRun = false;
    await change(cluster, 'etcdserver: member not found', (through) =>
      through.call(memberRemove, { ID: node.id }, changeTimeoutMs),
    );
    await cluster.waitFor(`${node} to end after its removal`, () => !process?.isRunning);
    const end = (await process?.exited) ?? 0;
    if (end !== 0 && !endedByStatus(node))
      cluster.problems.push(`${node}, removed, ended with ${end}:\n${process?.tail}`);
    await cluster.forget(node);
    cluster.count(`members of ${node.program} removed`);
    cluster.say(`${node} removed`);
  });
}

/**
 * etcd 3.7.5 panics if it is asked for its status after its removal and before its exit.
 *
 * @param {Node} node
 */
const endedByStatus = ({ program, member }) =>
  program === 'etcd' && readFileSync(member.logFile).includes('panic: failed to find local ID in cluster members');

/**
 * Repeats a change until it succeeds. A change on its way to a leader that is replaced gets lost, and an etcd member then
 * waits for it until the client gives up.
 *
 * @param {LoadedCluster} cluster
 * @param {string} made The error that shows that an attempt without an answer has made the change.
 * @param {(through: Node) => Promise<unknown>} call
 */
async function change(cluster, made, call) {
  let wasUnanswered = false;
  await cluster.waitFor('a membership change', async () => {
    const through = cluster.random.pick(cluster.present());
    try {
      await call(through);
      return true;
    } catch (cause) {
      const { code, message } = /** @type {CallError} */ (cause);
      if (wasUnanswered && message.endsWith(made)) return true;
      const isLost = code === grpcCode.deadlineExceeded || leaderless.has(message);
      const isEarly = notYet.some((text) => message.endsWith(text));
      if (!isLost && !isEarly) throw new Error(`a membership change through ${through} failed: ${message}`, { cause });
      wasUnanswered ||= isLost;
      cluster.count(isLost ? 'membership changes never answered' : 'membership changes refused for now');
      return sleep(100, false);
    }
  });
}
