/** A start with `--force-new-cluster` on a simulated machine, which runs the production code for it. */
import { equalBytes } from '../../base/bytes.js';
import { silentLogger } from '../../base/logger.js';
import type { Storage } from '../../disk/storage.js';
import { persistSingleMemberLog } from '../../host/bootstrap/start-state.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import { knownCommitOf } from '../../member/log/whole-log.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import type { Entry } from '../../wire/raftpb/types.js';
import type { WalBatch } from '../../wire/wal/batch.js';
import { assert } from '../checkers/checker.js';
import type { ClusterChecker } from '../checkers/cluster-checker.js';

/** How a version forces a log. */
export interface Forcing {
  /** The term of the member-removal entries. etcd, and Quorate up to 0.7.0, reuse the member's current term. */
  readonly removalTerm: 'next' | 'same';
  /** etcd, and Quorate up to 0.8.0, drop the entries that the member does not know to be committed. */
  readonly dropsUncommitted: boolean;
}

export const thisVersion: Forcing = { removalTerm: 'next', dropsUncommitted: false };

/** Returns the `onOpened` hook that forces a new cluster. The member must have all committed entries. */
export function forcedStart(
  checker: ClusterChecker,
  { removalTerm, dropsUncommitted }: Forcing,
): (storage: Storage) => Promise<void> {
  let lastRead: readonly Entry[] = [];
  return async (storage) => {
    const view = checker.viewOf(storage.identity.memberId);
    const before = storage.takeRecovered();
    // A power failure may have undone the last attempt, restoring entries that it overwrote in the same term.
    const restored = before.entries.filter((entry) => lastRead.some((other) => isSameEntry(entry, other)));
    checker.allowRewrite(restored);
    for (const entry of restored) checker.onWrite(view.id, entry);
    lastRead = [...before.entries];
    view.recovered(before);
    let appended: WalBatch | undefined;
    const append = (batch: WalBatch) => {
      appended = removalTerm === 'same' ? inSameTerm(batch, before) : batch;
      if (removalTerm === 'same') checker.allowRewrite(appended.entries);
      view.appended(appended);
      storage.append(appended);
    };
    const { values, identity } = storage;
    const log = { values, identity, append, onPersisted: storage.onPersisted.bind(storage) };
    const end = dropsUncommitted ? knownCommitOf(before, readRecordedNumber(values, appliedKey)) : Infinity;
    const kept = { ...before, entries: before.entries.filter(({ index }) => index <= end) };
    const forced = await persistSingleMemberLog(log, kept, silentLogger);
    const { entries: removals = [], hardState } = appended ?? {};
    const entries = [...forced.entries.slice(0, forced.entries.length - removals.length), ...removals];
    const { committed } = checker.raft;
    const commit = (hardState?.commit ?? 0) - removals.length;
    assert(commit >= committed, () => `the forced log ends at ${commit}, but ${committed} was committed`);
    // The kept entries and the removals count as committed without a leader.
    checker.bootstrap(entries.filter(({ index }) => index > committed));
    storage.takeRecovered = () => ({ ...forced, hardState, entries });
  };
}

const isSameEntry = (a: Entry, b: Entry): boolean =>
  a.index === b.index && a.term === b.term && a.type === b.type && equalBytes(a.data, b.data);

function inSameTerm(batch: WalBatch, { hardState: before }: RecoveredLog): WalBatch {
  if (before === undefined || batch.hardState === undefined) return batch;
  const entries = batch.entries.map((entry) => ({ ...entry, term: before.term }));
  return { ...batch, entries, hardState: { ...before, commit: batch.hardState.commit } };
}
