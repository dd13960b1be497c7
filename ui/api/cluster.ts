/** The state of the cluster, polled once a second. */
import { computed, signal } from '@preact/signals';
import type { Cluster, Member } from '../../src/http/ui-api/views';
import { checkAccess, mustLogIn } from '../app/session';
import { mayBecomeSlow } from '../live/syncs';
import { newestSecond, newSeconds, record } from '../live/time-series';
import { requestFor } from './added-members';
import { fetchJson, readSettings } from './api';
import { isOnLearner } from './can-change';
import { ApiError } from './errors';
import { followingRoleOf, leaderAmong, shortenNames, viewsOf } from './membership';
import { endPauses, pauseFor } from './pause';

/** The latest cluster state, with members sorted by name. */
export const cluster = signal<Cluster | undefined>(undefined);
/** The polling error, and when it began. The last metrics stay on screen meanwhile. */
export const connectionLoss = signal<{ readonly sinceMs: number; readonly reason: string } | undefined>(undefined);

/** True while the tab is hidden or waits for a login, and until the next poll has ended. */
export const isPaused = signal(false);

/** The last member that this tab has seen removed. */
export const removedId = signal('');
export const isRemoved = computed(() => removedId.value === cluster.value?.seenFrom);

export const leader = computed(() => leaderAmong(cluster.value?.members ?? []));

export const ownMember = computed(() => cluster.value?.members.find(({ id }) => id === cluster.value?.seenFrom));

/** The last second that all members have reported. A member with a badly skewed clock is ignored. */
function commonEnd({ members }: Cluster): number {
  const ends = viewsOf(members).map(({ seconds }) => seconds.last);
  const newest = Math.max(...ends);
  return Math.min(...ends.filter((end) => newest - end < 5));
}

/** A busy member may miss a poll. It counts as silent after this many misses, or immediately if it is disconnected. */
const missesMax = 2;
const misses = new Map<string, number>();

/** Keeps a member's last known state until it has missed too many polls. */
function withGracePeriod(member: Member): Member {
  const missed = member.state === 'silent' ? (misses.get(member.id) ?? 0) + 1 : 0;
  misses.set(member.id, missed);
  const known = cluster.value?.members.find(({ id }) => id === member.id);
  return missed > 0 && missed < missesMax && member.isConnected && known !== undefined ? known : member;
}

/**
 * The seconds of samples fetched per poll. This covers the poll interval, unless the tab was hidden or a member was
 * down.
 */
const secondsUsual = 10;

/** Fetches the latest samples, and the full history only if there is a gap. */
async function fetchCluster(): Promise<Cluster> {
  const found = await fetchJson<Cluster>(`quorate/cluster?seconds=${secondsUsual}&minutes=2`);
  const isAll = found.members.every(({ id, view }) => view === null || newSeconds(id, view) <= secondsUsual);
  return isAll ? found : fetchJson<Cluster>('quorate/cluster');
}

/**
 * A frozen member or a lost network fails no request, so silence counts as a loss too. The settings need no other
 * member, and so get less time.
 */
const silenceMs = { settings: 1500, cluster: 5000 };

function noteLoss(sinceMs: number, reason: string): void {
  connectionLoss.value = { sinceMs: connectionLoss.value?.sinceMs ?? sinceMs, reason };
}

async function poll(): Promise<void> {
  const beganMs = Date.now();
  const lossAfter = (ms: number) => setTimeout(() => noteLoss(beganMs, ''), ms);
  let silence = lossAfter(silenceMs.settings);
  try {
    await readSettings();
    clearTimeout(silence);
    silence = lossAfter(silenceMs.cluster);
    const found = await fetchCluster();
    checkAccess(found.access);
    const isListed = found.members.some(({ id }) => id === found.seenFrom);
    if (!isListed) removedId.value = found.seenFrom;
    // A removed member reaches no other, so its last reports would look like an outage.
    if (!isListed && cluster.value !== undefined) return;
    for (const { id, view } of found.members) if (view !== null) record(id, view);
    newestSecond.value = commonEnd(found);
    const members = found.members
      .map(withGracePeriod)
      .toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
    shortenNames(members.map((member) => ({ ...member, name: member.name || (requestFor(member)?.name ?? '') })));
    isOnLearner.value = members.some((each) => each.id === found.seenFrom && followingRoleOf(each) === 'learner');
    cluster.value = { ...found, members };
    if (connectionLoss.value !== undefined || isPaused.value) endPauses();
    connectionLoss.value = undefined;
  } catch (cause) {
    if (mustLogIn.value) return;
    noteLoss(beganMs, cause instanceof ApiError ? cause.message : '');
  } finally {
    clearTimeout(silence);
  }
}

const pollMs = 1000;
/** The poll interval after a missed poll or a slow write, so that problems show within 3 s. */
const quickPollMs = 200;
const needsQuickPoll = () =>
  connectionLoss.value === undefined &&
  [...misses].some(([id, missed]) => (missed > 0 && missed < missesMax) || mayBecomeSlow(id));

/** Polls once a second while the tab is visible. */
export async function startPolling(): Promise<void> {
  for (;;) {
    const began = performance.now();
    const isDue = !document.hidden && !mustLogIn.value;
    if (isDue) await poll();
    isPaused.value = !isDue || document.hidden;
    const restMs = needsQuickPoll() ? 0 : pollMs - (performance.now() - began);
    await pauseFor(Math.max(quickPollMs, restMs));
  }
}
