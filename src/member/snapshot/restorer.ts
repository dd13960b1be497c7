/**
 * Replaces this member's state with a snapshot that the leader sent, and rebuilds everything that is kept in memory.
 *
 *     start -> committer paused -> World.restore -> store loaded, slice by slice -> stores, position, watchers, peers -> `installed`
 *
 * Until the end, nothing may use the store: no entry is applied, no read is served and no other work runs in slices.
 * Components with such work register as listeners. Afterwards, the member is in the same state as if it had applied
 * every entry up to the snapshot's index.
 */

import { check } from '../../base/check.js';
import type { Logger } from '../../base/logger.js';
import type { ServerCounters } from '../../base/metrics/counters.js';
import { type Work, withBudget } from '../../base/tasks/work.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import { PagedKeyIndex } from '../../mvcc/index/paged-key-index.js';
import { loadStore } from '../../mvcc/loader.js';
import type { WatchHub } from '../../mvcc/watch/hub.js';
import type { Snapshot } from '../../wire/raftpb/types.js';
import type { Applier } from '../applying/applier.js';
import type { Mode } from '../ports/mode.js';
import type { World } from '../ports/world.js';
import { loadMembers } from '../records/recorded-members.js';
import type { ClusterEvents } from '../state/cluster-events.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import type { StateCommitter } from '../state/state-committer.js';
import type { StateSummary } from '../state/state-summary.js';

/** A component that must not use the store while it is being replaced. */
export interface RestoreListener {
  restoreStarted?(): void;
  /** The store is complete again, at a different revision. */
  restoreEnded(): void;
}

export interface RestorerDeps {
  readonly world: Pick<World, 'restore' | 'loadIndex'>;
  readonly mode: Mode;
  readonly log: Logger;
  readonly committer: StateCommitter;
  readonly applier: Applier;
  readonly state: Pick<
    ReplicatedState,
    'store' | 'leases' | 'alarms' | 'auth' | 'members' | 'v2' | 'newIndex' | 'loadV2'
  >;
  readonly hub: WatchHub;
  readonly events: ClusterEvents;
  readonly summary: StateSummary;
  readonly counters: ServerCounters;
}

export class Restorer {
  readonly #deps: RestorerDeps;
  readonly #listeners: RestoreListener[] = [];
  #snapshot: Snapshot | undefined;
  #onInstalled: () => void = () => {};
  #loading: Work<void> | undefined;
  #waiting: (() => void)[] = [];

  constructor(deps: RestorerDeps) {
    this.#deps = deps;
  }

  /** True if `step` has work to do. */
  get wantsStep(): boolean {
    return this.#loading !== undefined;
  }

  /** During `importing`, the old keys and leases are still in memory. During `loading`, the new ones are incomplete. */
  get phase(): 'none' | 'importing' | 'loading' {
    if (this.#snapshot === undefined) return 'none';
    return this.#loading === undefined ? 'importing' : 'loading';
  }

  addListener(listener: RestoreListener): void {
    this.#listeners.push(listener);
  }

  /** Runs `callback` now, or after the running installation has ended. Callbacks run in order. */
  afterInstall(callback: () => void): void {
    if (this.#snapshot !== undefined) this.#waiting.push(callback);
    else callback();
  }

  /** Starts to replace the state. The log already begins at `snapshot`, and the snapshot's database is on disk. */
  start(snapshot: Snapshot, installed: () => void): void {
    const { committer, world, log, counters } = this.#deps;
    check(this.#snapshot === undefined, 'one snapshot is restored at a time');
    this.#snapshot = snapshot;
    this.#deps.summary.freeze();
    this.#deps.mode.enter('restoring');
    this.#onInstalled = installed;
    counters.snapshotApplyInProgress++;
    log.info('applying snapshot', this.#fields(snapshot));
    log.info('applied incoming Raft snapshot', { 'snapshot-index': snapshot.metadata.index });
    for (const listener of this.#listeners) listener.restoreStarted?.();
    committer.pause(() => world.restore(snapshot.metadata.index, () => this.#clear(snapshot)));
  }

  /** Loads one slice. */
  step(): void {
    this.#loading?.next();
  }

  #clear(snapshot: Snapshot): void {
    const { state, log } = this.#deps;
    const { store, leases, v2 } = state;
    log.info('applySnapshot: opened snapshot backend');
    const recorded = readRecordedNumber(store.values, appliedKey);
    check(recorded <= snapshot.metadata.index, 'the database of a snapshot is not newer than the snapshot');
    // Release the old index before loading another, so that both are never in memory.
    store.reset(state.newIndex());
    const saved = store.index instanceof PagedKeyIndex ? this.#deps.world.loadIndex?.() : undefined;
    if (saved !== undefined) store.reset(saved.index);
    log.info('restoring lease store');
    leases.clear();
    v2.clear();
    this.#loading = this.#load(snapshot, saved?.revision);
  }

  *#load(snapshot: Snapshot, indexedRevision: number | undefined): Work<void> {
    const { state, log } = this.#deps;
    const { store, leases } = state;
    // Leases come first: keys are attached to them when the store is loaded, and one lease marks the v2 store.
    while (!leases.load(workSizes.loadedRevisions)) yield;
    log.info('restored lease store');
    log.info('restoring mvcc store');
    do yield;
    while (!state.loadV2(workSizes.loadedRevisions));
    yield;
    yield* withBudget(workSizes.loadedRevisions, (budget) => loadStore(store, budget, indexedRevision));
    this.#loading = undefined;
    log.info('kvstore restored', { 'current-rev': store.revision });
    log.info('restored mvcc store', { 'consistent-index': snapshot.metadata.index });
    this.#finish(snapshot);
  }

  #finish(snapshot: Snapshot): void {
    const { state, events, applier, committer, hub, log, counters } = this.#deps;
    const { store, alarms, auth, members, v2 } = state;
    log.info('restoring alarm store');
    alarms.restore();
    log.info('restored alarm store');
    log.info('restoring auth store');
    auth.restore();
    log.info('restored auth store');
    log.info('restoring cluster configuration');
    members.clear();
    loadMembers(store.values, members);
    log.info('restored cluster configuration');
    applier.restored(snapshot.metadata);
    committer.resume(snapshot.metadata.index);
    hub.restored();
    v2.watchers.clear();
    events.onLoaded();
    this.#snapshot = undefined;
    this.#deps.summary.unfreeze();
    this.#deps.mode.enter('running');
    counters.snapshotApplyInProgress--;
    log.info('applied snapshot', this.#fields(snapshot));
    this.#onInstalled();
    for (const listener of this.#listeners) listener.restoreEnded();
    store.compactor.restored();
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const callback of waiting) callback();
  }

  #fields({ metadata }: Snapshot) {
    const { applier, committer } = this.#deps;
    return {
      'current-snapshot-index': committer.snapshotIndex,
      'current-applied-index': applier.applied,
      'incoming-leader-snapshot-index': metadata.index,
      'incoming-leader-snapshot-term': metadata.term,
    };
  }
}
