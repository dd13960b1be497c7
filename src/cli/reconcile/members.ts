/**
 * `quoratectl reconcile members`. During a scale-down, the departing pods run it before they stop, so they still count
 * towards the quorum while they are removed. This allows scaling from three members to one.
 */

import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { idToHex, type MemberId } from '../../base/ids.js';
import { visibleText } from '../../base/text/visible-text.js';
import type { Member } from '../../client/admin/cluster.js';
import { EtcdError } from '../../client/errors.js';
import type { Etcd } from '../../client/etcd.js';
import { quorumOf } from '../../cluster/readiness.js';
import { exitCode, Failure } from '../ctl/failure.js';
import type { Session } from '../ctl/session.js';
import { replicasOf } from './api-server.js';
import { retryUntilDone } from './retry.js';

const statusTimeoutMs = 2000;
const listTimeoutMs = 5000;

export async function reconcileMembers(session: Session): Promise<void> {
  const statefulSet = session.onlyArgument('reconcile members needs the name of a StatefulSet');
  const isPreStop = session.isOn('if-leaving');
  const read = async () =>
    podsToKeep(statefulSet, await replicasOf(statefulSet, { isPreStop }), session.isOn('read-replicas'));
  const replicas = await read();
  if (replicas === Infinity) return;
  let desired = replicas;
  const isSurplus = (host: string) => (ordinalOf(host, statefulSet) ?? -1) >= desired;
  const refresh = async () => {
    // The user may scale up again while the Job waits for a quorum. A pod in its preStop hook stops regardless.
    if (!isPreStop) desired = Math.max(replicas, await read());
  };
  if (isPreStop && !isSurplus(hostname())) return replicas < 3 ? undefined : waitUntilSafeToStop(session);
  await retryUntilDone(session, async (etcd) => {
    for await (const removed of removeSurplus(etcd, isSurplus, refresh))
      session.print(`Member ${idToHex(removed.id as MemberId)} (${visibleText(hostOf(removed))}) removed\n`);
  });
}

/** Returns how many of the StatefulSet's pods keep their members. */
export function podsToKeep(statefulSet: string, replicas: number | undefined, areReadReplicas: boolean): number {
  if (replicas === undefined) throw new Failure(`there is no StatefulSet ${statefulSet}`, exitCode.error);
  // Scaling to zero shuts the cluster down without changing its membership.
  return replicas === 0 && !areReadReplicas ? Infinity : replicas;
}

/**
 * Removes and yields surplus members until the member list has none left. Calls `refresh` just before each removal, so
 * that `isSurplus` is not stale.
 */
export async function* removeSurplus(
  etcd: Etcd,
  isSurplus: (host: string) => boolean,
  refresh = async () => {},
): AsyncGenerator<Member> {
  for (;;) {
    const removed = await removeOne(etcd, (member) => isSurplus(hostOf(member)), refresh);
    if (removed === undefined) return;
    yield removed;
  }
}

/** Delays this pod's shutdown while the quorum depends on it, at most until its grace period expires. */
async function waitUntilSafeToStop(session: Session): Promise<void> {
  const deadlineMs = performance.now() + session.durationMs('timeout');
  const wait = async (etcd: Etcd) => {
    // If this fails, the quorum is already lost and there is no reason to wait.
    const members = await etcd.cluster.members({ timeoutMs: listTimeoutMs }).catch(ignoreEtcdError);
    const voters = members?.filter(({ isLearner }) => !isLearner) ?? [];
    const others = voters.filter(({ name }) => name !== hostname());
    if (voters.length < 3) return;
    for (; performance.now() < deadlineMs; await sleep(statusTimeoutMs)) {
      const statuses = await Promise.all(others.map((member) => statusOf(etcd, member)));
      if (statuses.filter((status) => status?.leaderId).length >= quorumOf(voters.length)) return;
    }
    throw new Failure(
      'timed out waiting for the other members; stopping this one will break the quorum',
      exitCode.error,
    );
  };
  // Query the local member, because the Service may still route to a pod on a dead node.
  await retryUntilDone(session, wait, process.env.ETCD_ADVERTISE_CLIENT_URLS?.split(','));
}

/** Returns a pod's ordinal, such as 3 for `quorate-3.quorate-members`, or undefined if it is not in the StatefulSet. */
export function ordinalOf(host: string, statefulSet: string): number | undefined {
  const [, name, ordinal] = /^([^.]+)-(\d+)(?:\.|$)/.exec(host) ?? [];
  return name === statefulSet ? Number(ordinal) : undefined;
}

/** Identifies a member by its peer host, because it has no name until its first start. */
const hostOf = ({ peerUrls: [url = ''] }: Member): string => /^\w+:\/\/([^:/]+)/.exec(url)?.[1] ?? '';

/** Removes one surplus member and returns it, or returns undefined if none is left. */
async function removeOne(
  etcd: Etcd,
  isSurplus: (member: Member) => boolean,
  refresh: () => Promise<void>,
): Promise<Member | undefined> {
  const members = await etcd.cluster.members();
  const surplus = members.filter(isSurplus);
  if (surplus.length === 0) return undefined;
  const remaining = members.filter((member) => !isSurplus(member) && !member.isLearner);
  if (remaining.length === 0) throw new Failure('no voting members would remain; nothing was removed', exitCode.error);
  const statuses = await Promise.all(surplus.map((member) => statusOf(etcd, member)));
  const leader = surplus.find(({ id }, i) => statuses[i]?.leaderId === id);
  if (leader !== undefined) await moveLeader(etcd, leader, remaining);
  // Remove dead members first, because the quorum may need the live ones. Remove the local member last, because that
  // stops its container and this program with it.
  const rank = (member: Member) => (member.name === hostname() ? 2 : statuses[surplus.indexOf(member)] ? 1 : 0);
  const next = surplus.reduce((best, member) => (rank(member) < rank(best) ? member : best));
  await refresh();
  if (!isSurplus(next)) return removeOne(etcd, isSurplus, refresh);
  await etcd.cluster.remove(next.id);
  return next;
}

async function statusOf(etcd: Etcd, { clientUrls: [endpoint] }: Member) {
  if (endpoint === undefined) return undefined;
  return etcd.maintenance.status({ endpoint, timeoutMs: statusTimeoutMs }).catch(ignoreEtcdError);
}

/** Transfers leadership to a remaining member. This is best effort, because it only avoids an election. */
async function moveLeader(etcd: Etcd, { clientUrls: [endpoint] }: Member, remaining: readonly Member[]): Promise<void> {
  for (const member of remaining) {
    if ((await statusOf(etcd, member)) === undefined) continue;
    const error = await etcd.maintenance.moveLeader(member.id, { endpoint }).catch((cause: unknown) => cause);
    // The leader rejects a member that is unfit to lead.
    if (error instanceof EtcdError && error.is('badLeaderTransferee')) continue;
    return error instanceof Error ? ignoreEtcdError(error) : undefined;
  }
}

function ignoreEtcdError(cause: unknown): undefined {
  if (cause instanceof EtcdError) return undefined;
  throw cause;
}
