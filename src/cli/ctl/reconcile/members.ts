/**
 * `quoratectl reconcile members`. The pods that a StatefulSet gives up run it before they stop, so they still count for
 * the quorum while they are removed. That is how three members can become one.
 */

import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { idToHex, type MemberId } from '../../../base/ids.js';
import { visibleText } from '../../../base/visible-text.js';
import type { Member } from '../../../client/admin/cluster.js';
import { EtcdError } from '../../../client/errors.js';
import type { Etcd } from '../../../client/etcd.js';
import { quorumOf } from '../../../cluster/readiness.js';
import { exitCode, Failure } from '../failure.js';
import type { Session } from '../session.js';
import { replicasOf } from './api-server.js';
import { untilDone } from './attempts.js';

const statusMs = 2000;
const membersMs = 5000;

export async function reconcileMembers(session: Session): Promise<void> {
  const statefulSet = session.onlyArgument('reconcile members needs the name of a StatefulSet');
  const replicas = await replicasOf(statefulSet);
  if (replicas === undefined) throw new Failure(`there is no StatefulSet ${statefulSet}`, exitCode.error);
  // A cluster that is scaled to zero is only switched off.
  if (replicas === 0) return;
  const isSurplus = (host: string) => (ordinalOf(host, statefulSet) ?? -1) >= replicas;
  if (session.isOn('if-leaving') && !isSurplus(hostname())) return replicas < 3 ? undefined : untilSpare(session);
  await untilDone(session, async (etcd) => {
    for (;;) {
      const removed = await removeOne(etcd, (member) => isSurplus(hostOf(member)));
      if (removed === undefined) return;
      session.print(`Member ${idToHex(removed.id as MemberId)} (${visibleText(hostOf(removed))}) removed\n`);
    }
  });
}

/** Delays this pod's stop while the quorum needs its member. Kubernetes ends the wait with the grace period. */
async function untilSpare(session: Session): Promise<void> {
  const untilMs = performance.now() + session.durationMs('timeout');
  const wait = async (etcd: Etcd) => {
    // Without a quorum there is no answer, and nothing to wait for.
    const members = await etcd.cluster.members({ timeoutMs: membersMs }).catch(unlessBug);
    const voters = members?.filter(({ isLearner }) => !isLearner) ?? [];
    const others = voters.filter(({ name }) => name !== hostname());
    if (voters.length < 3) return;
    for (; performance.now() < untilMs; await sleep(statusMs)) {
      const statuses = await Promise.all(others.map((member) => statusOf(etcd, member)));
      if (statuses.filter((status) => status?.leaderId).length >= quorumOf(voters.length)) return;
    }
    throw new Failure('this member stops although the quorum still needs it', exitCode.error);
  };
  // It asks its own member, because the Service may still lead to a pod whose node has died.
  await untilDone(session, wait, process.env.ETCD_ADVERTISE_CLIENT_URLS?.split(','));
}

/** 3 for `quorate-3.quorate-members`. Undefined if the host is no pod of the StatefulSet. */
export function ordinalOf(host: string, statefulSet: string): number | undefined {
  const [, name, ordinal] = /^([^.]+)-(\d+)(?:\.|$)/.exec(host) ?? [];
  return name === statefulSet ? Number(ordinal) : undefined;
}

/** A member that has never started has no name, but it has a URL. */
const hostOf = ({ peerUrls: [url = ''] }: Member): string => /^\w+:\/\/([^:/]+)/.exec(url)?.[1] ?? '';

/** Returns the member that it has removed, or undefined if there is none left to remove. */
async function removeOne(etcd: Etcd, isSurplus: (member: Member) => boolean): Promise<Member | undefined> {
  const members = await etcd.cluster.members();
  const surplus = members.filter(isSurplus);
  if (surplus.length === 0) return undefined;
  const staying = members.filter((member) => !isSurplus(member) && !member.isLearner);
  if (staying.length === 0) throw new Failure('no voter would be left; nothing was removed', exitCode.error);
  const statuses = await Promise.all(surplus.map((member) => statusOf(etcd, member)));
  const leader = surplus.find(({ id }, i) => statuses[i]?.leaderId === id);
  if (leader !== undefined) await handOver(etcd, leader, staying);
  // Members that are down go first, because the quorum may need the others. This pod goes last, because its container
  // ends with its member, and this program with the container.
  const rank = (member: Member) => (member.name === hostname() ? 2 : statuses[surplus.indexOf(member)] ? 1 : 0);
  const next = surplus.reduce((best, member) => (rank(member) < rank(best) ? member : best));
  await etcd.cluster.remove(next.id);
  return next;
}

async function statusOf(etcd: Etcd, { clientUrls: [endpoint] }: Member) {
  if (endpoint === undefined) return undefined;
  return etcd.maintenance.status({ endpoint, timeoutMs: statusMs }).catch(unlessBug);
}

/** This only saves clients the wait for an election, so it may fail. */
async function handOver(etcd: Etcd, { clientUrls: [endpoint] }: Member, staying: readonly Member[]): Promise<void> {
  for (const member of staying) {
    if ((await statusOf(etcd, member)) === undefined) continue;
    return etcd.maintenance.moveLeader(member.id, { endpoint }).catch(unlessBug);
  }
}

function unlessBug(cause: unknown): undefined {
  if (cause instanceof EtcdError) return undefined;
  throw cause;
}
