/**
 * Finds members whose data differs although they have applied the same entries.
 *
 * Healthy members have equal hashes at the same revision. A diverged member may also be at a different revision, so we
 * take the highest revision of any member, wait until the others reach that member's commit index, and compare there.
 */
import { setTimeout } from 'node:timers/promises';
import { EtcdError } from '../../../client/errors.js';
import { clustersOf, groupedBy } from '../../../diagnosis/groups.js';
import { maintenanceService, type StatusResponse } from '../../../gen/api.js';
import { goErrorText } from '../failure.js';
import type { MemberCalls } from '../member-calls.js';
import type { Session } from '../session.js';
import type { MemberInfo } from './member-info.js';

export interface Comparison {
  /** The members, grouped by identical data, largest group first. */
  readonly groups: readonly (readonly MemberInfo[])[];
  /** The members that could not be compared, with the reason. */
  readonly unknown: readonly { readonly member: MemberInfo; readonly error: string }[];
}

/** The result of hashing a member's data at the compared revision. */
type HashResult =
  | { readonly state: 'hashed'; readonly hash: number; readonly compactRevision: number }
  | { readonly state: 'lacksRevision' }
  | { readonly state: 'compacted' }
  | { readonly state: 'unknown'; readonly error: string };

const timeoutMsMin = 5_000;
const pauseMs = 50;
/** Hashes are comparable only at the same compaction revision. A few retries let members converge. */
const attemptsMax = 5;

export async function compareData(session: Session, members: readonly MemberInfo[]): Promise<Comparison> {
  const [own = []] = clustersOf(members);
  const up = own.filter(({ status }) => status !== undefined);
  if (up.length < 2) return { groups: [up], unknown: [] };
  const timeoutMs = Math.max(timeoutMsMin, session.durationMs('command-timeout'));
  let results: readonly HashResult[] = [];
  for (let i = 0; i < attemptsMax && !isComparable(results); i++) results = await hashAll(session, up, timeoutMs);
  const compacted = Math.max(...compactionsOf(results));
  const groups = groupedBy(up, (_, i) => groupKey(results[i] as HashResult, compacted));
  const unknown = results.flatMap((data, i) =>
    data.state === 'unknown' ? { member: up[i] as MemberInfo, error: data.error } : [],
  );
  return { groups, unknown };
}

/**
 * Detects divergence without hashing: a member has diverged if it has applied the same entries as another but has a
 * lower revision. This misses different data at the same revision.
 */
export function compareRevisions(before: readonly MemberInfo[], now: readonly MemberInfo[]): Comparison {
  const revision = ({ status }: MemberInfo) => status?.header?.revision ?? 0;
  const [up = []] = clustersOf(now.filter(({ status }) => status !== undefined));
  const [newest] = before
    .filter(({ clusterId }) => clusterId === up[0]?.clusterId)
    .toSorted((a, b) => revision(b) - revision(a));
  const committed = newest?.status?.raftIndex ?? 0;
  const hasDiverged = (member: MemberInfo) => {
    const earlier = before.find(({ id }) => id === member.id)?.status;
    return newest !== undefined && (earlier?.raftAppliedIndex ?? 0) >= committed && revision(member) < revision(newest);
  };
  return { groups: groupedBy(up, hasDiverged), unknown: [] };
}

/** Returns a key for grouping members with equal data, or undefined if this member's data is not comparable. */
function groupKey(data: HashResult, compactRevision: number): string | undefined {
  if (data.state === 'hashed') return data.compactRevision === compactRevision ? String(data.hash) : undefined;
  return data.state === 'lacksRevision' ? data.state : undefined;
}

/** Returns the members' compaction revisions, with -1 for a member that has never compacted. */
const compactionsOf = (results: readonly HashResult[]): readonly number[] =>
  results.flatMap((data) => (data.state === 'hashed' ? data.compactRevision : []));

const isComparable = (results: readonly HashResult[]): boolean =>
  new Set(compactionsOf(results)).size === 1 && results.every(({ state }) => state !== 'compacted');

async function hashAll(session: Session, up: readonly MemberInfo[], timeoutMs: number): Promise<readonly HashResult[]> {
  const calls = await session.memberCalls();
  const options = up.map(({ endpoint }) => ({ endpoint, timeoutMs }));
  const results = await Promise.allSettled(options.map((each) => calls.call(maintenanceService.status, {}, each)));
  let target = { revision: 0, committed: 0 };
  for (const each of results) {
    if (each.status === 'rejected' || revisionOf(each.value) < target.revision) continue;
    target = { revision: revisionOf(each.value), committed: each.value.raftIndex };
  }
  const failed = (cause: unknown): HashResult => ({ state: 'unknown', error: goErrorText(cause) });
  return Promise.all(options.map((each) => hashAt(calls, each, target).catch(failed)));
}

const revisionOf = ({ header }: StatusResponse): number => header?.revision ?? 0;

interface CallTarget {
  readonly endpoint: string;
  readonly timeoutMs: number;
}

interface SyncPoint {
  readonly revision: number;
  /** A log index that covers all changes up to `revision`. */
  readonly committed: number;
}

async function hashAt(calls: MemberCalls, via: CallTarget, { revision, committed }: SyncPoint): Promise<HashResult> {
  const deadlineMs = performance.now() + via.timeoutMs;
  while ((await calls.call(maintenanceService.status, {}, via)).raftAppliedIndex < committed) {
    if (performance.now() > deadlineMs) return { state: 'unknown', error: 'the member did not catch up in time' };
    await setTimeout(pauseMs);
  }
  // Fetch the status again: etcd reads the revision before the applied index, so the previous revision may be stale.
  if (revisionOf(await calls.call(maintenanceService.status, {}, via)) < revision) return { state: 'lacksRevision' };
  try {
    return { state: 'hashed', ...(await calls.call(maintenanceService.hashKV, { revision }, via)) };
  } catch (cause) {
    if (cause instanceof EtcdError && cause.is('compacted')) return { state: 'compacted' };
    throw cause;
  }
}
