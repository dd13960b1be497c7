/** The state of the cluster, polled once a second. */
import { computed, signal } from '@preact/signals';
import type { Cluster, Member } from '../../src/http/ui-api/views';
import { mustLogIn } from '../app/session';
import { mayBecomeSlow } from '../live/syncs';
import { newestSecond, newSeconds, record } from '../live/time-series';
import { fetchJson } from './api';
import { ApiError } from './errors';
import { leaderAmong, viewsOf } from './membership';

/** Its members are in the order of their names. */
export const cluster = signal<Cluster | undefined>(undefined);
/** Why there was no answer, and since when. The last metrics stay, but they are old. */
export const connectionLoss = signal<{ readonly sinceMs: number; readonly reason: string } | undefined>(undefined);

export const leader = computed(() => leaderAmong(cluster.value?.members ?? []));

export const ownMember = computed(() => cluster.value?.members.find(({ id }) => id === cluster.value?.seenFrom));

/** The last second that all members have reported. One whose clock is far off does not hold up the others. */
function commonEnd({ members }: Cluster): number {
  const ends = viewsOf(members).map(({ seconds }) => seconds.last);
  const newest = Math.max(...ends);
  return Math.min(...ends.filter((end) => newest - end < 5));
}

/** A busy member may miss a question. It counts as silent when it has missed this many, or is not even connected. */
const missesMax = 2;
const misses = new Map<string, number>();

/** The member, or what is known of it while it may only be busy. */
function withGracePeriod(member: Member): Member {
  const missed = member.state === 'silent' ? (misses.get(member.id) ?? 0) + 1 : 0;
  misses.set(member.id, missed);
  const known = cluster.value?.members.find(({ id }) => id === member.id);
  return missed > 0 && missed < missesMax && member.isConnected && known !== undefined ? known : member;
}

/** More than pass between two questions, unless the page or a member was away. */
const secondsUsual = 10;

/** Asks for the last seconds, and for everything only if a member has more that is new. */
async function fetchCluster(): Promise<Cluster> {
  const found = await fetchJson<Cluster>(`quorate/cluster?seconds=${secondsUsual}&minutes=2`);
  const isAll = found.members.every(({ id, view }) => view === null || newSeconds(id, view) <= secondsUsual);
  return isAll ? found : fetchJson<Cluster>('quorate/cluster');
}

async function poll(): Promise<void> {
  try {
    const found = await fetchCluster();
    for (const { id, view } of found.members) if (view !== null) record(id, view);
    newestSecond.value = commonEnd(found);
    cluster.value = {
      ...found,
      members: found.members.map(withGracePeriod).toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    };
    connectionLoss.value = undefined;
  } catch (cause) {
    if (mustLogIn.value) return;
    const reason = cause instanceof ApiError ? cause.message : '';
    connectionLoss.value = { sinceMs: connectionLoss.value?.sinceMs ?? Date.now(), reason };
  }
}

const pollMs = 1000;
/** The next look comes sooner if a member has missed a question or had a slow write, so that trouble is seen within 3 s. */
const quickPollMs = 200;
const needsQuickPoll = () =>
  connectionLoss.value === undefined &&
  [...misses].some(([id, missed]) => (missed > 0 && missed < missesMax) || mayBecomeSlow(id));

/** Looks once a second, while somebody can see the page. */
export async function startPolling(): Promise<void> {
  for (;;) {
    const began = performance.now();
    if (!document.hidden && !mustLogIn.value) await poll();
    const restMs = needsQuickPoll() ? 0 : pollMs - (performance.now() - began);
    await new Promise((resolve) => setTimeout(resolve, Math.max(quickPollMs, restMs)));
  }
}
