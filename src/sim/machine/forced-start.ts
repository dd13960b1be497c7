/** A start with `--force-new-cluster` on a simulated machine, which runs the production code for it. */
import { equalBytes } from '../../base/bytes.js';
import { silentLogger } from '../../base/logger.js';
import type { Storage } from '../../disk/storage.js';
import { persistForcedStart, planForcedStart } from '../../host/bootstrap/forced-start.js';
import type { ForcedCluster } from '../../member/log/force-new.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import { knownCommitOf } from '../../member/log/whole-log.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import type { Entry } from '../../wire/raftpb/types.js';
import { assert } from '../checkers/checker.js';
import type { ClusterChecker } from '../checkers/cluster-checker.js';
import { memberOptions } from './host.js';
import type { SimWorld } from './world.js';

/** How a version forces a log. */
export interface Forcing {
  /** The term of the member-removal entries. etcd, and Quorate up to 0.7.0, reuse the member's current term. */
  readonly removalTerm: 'next' | 'same';
  /** etcd, and Quorate up to 0.8.0, drop the entries that the member does not know to be committed. */
  readonly dropsUncommitted: boolean;
  /** etcd, and Quorate up to 0.8.0, never raise the revision. */
  readonly mayRaise: boolean;
}

export const thisVersion: Forcing = { removalTerm: 'next', dropsUncommitted: false, mayRaise: true };

export interface ForcedScene {
  readonly checker: ClusterChecker;
  readonly world: SimWorld;
  /** Whether the script expects the revision to be raised. */
  readonly mustRaise: boolean;
}

/** Returns the `onOpened` hook that forces a new cluster. The member must have all committed entries. */
export function forcedStart(
  { checker, world, mustRaise }: ForcedScene,
  { removalTerm, dropsUncommitted, mayRaise }: Forcing,
): (storage: Storage) => Promise<void> {
  let lastRead: readonly Entry[] = [];
  /** The entries that a snapshot is about to replace, until the checker knows of them. */
  let replaced: readonly Entry[] = [];
  let isRaised = false;
  const noteSnapshot = ({ snapshot }: RecoveredLog) => {
    if (snapshot.index !== replaced.at(-1)?.index) return;
    checker.onRaised(replaced, 1_000_000_000);
    [replaced, isRaised] = [[], true];
  };
  return async (storage) => {
    const view = checker.viewOf(storage.identity.memberId);
    const before = storage.takeRecovered();
    const applied = readRecordedNumber(storage.values, appliedKey);
    noteSnapshot(before);
    assert(applied <= checker.lastIndex, () => `an interrupted forced start has left the values at entry ${applied}`);
    // A power failure may have undone the last attempt, restoring entries that it overwrote in the same term.
    const restored = before.entries.filter((entry) => lastRead.some((other) => isSameEntry(entry, other)));
    checker.allowRewrite(restored);
    for (const entry of restored) checker.onWrite(view.id, entry);
    lastRead = [...before.entries];
    view.recovered(before);
    const end = dropsUncommitted ? knownCommitOf(before, applied) : Infinity;
    const planned = planForcedStart(storage, {
      ...before,
      entries: before.entries.filter(({ index }) => index <= end),
    });
    const plan = removalTerm === 'same' ? inSameTerm(planned, before) : planned;
    const mayLackWrites = plan.mayLackWrites && mayRaise;
    const { entries, hardState } = plan.recovered;
    const { committed } = checker.raft;
    const commit = (hardState?.commit ?? 0) - plan.batch.entries.length;
    assert(commit >= committed, () => `the forced log ends at ${commit}, but ${committed} was committed`);
    if (mayLackWrites) replaced = [...entries];
    else {
      if (removalTerm === 'same') checker.allowRewrite(plan.batch.entries);
      view.appended(plan.batch);
    }
    const deps = { member: memberOptions(world), log: silentLogger };
    const forced = await persistForcedStart(storage, { ...plan, mayLackWrites }, deps);
    // The kept entries and the removals count as committed without a leader.
    if (mayLackWrites) noteSnapshot(forced);
    else checker.bootstrap(entries.filter(({ index }) => index > committed));
    assert(isRaised === mustRaise, () => `a forced start has ${isRaised ? 'raised' : 'kept'} the revision`);
    storage.takeRecovered = () => forced;
  };
}

const isSameEntry = (a: Entry, b: Entry): boolean =>
  a.index === b.index && a.term === b.term && a.type === b.type && equalBytes(a.data, b.data);

function inSameTerm(plan: ForcedCluster, { hardState: before }: RecoveredLog): ForcedCluster {
  const { batch, recovered } = plan;
  if (before === undefined || batch.hardState === undefined) return plan;
  const removals = batch.entries.map((entry) => ({ ...entry, term: before.term }));
  const hardState = { ...before, commit: batch.hardState.commit };
  const entries = [...recovered.entries.slice(0, recovered.entries.length - removals.length), ...removals];
  return {
    ...plan,
    batch: { ...batch, entries: removals, hardState },
    recovered: { ...recovered, entries, hardState },
  };
}
