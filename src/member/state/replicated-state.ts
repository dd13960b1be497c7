/**
 * The state that all members of a cluster share: keys, leases, users, alarms and members, loaded from the value store, and the
 * state machine that applies entries to them. It changes only as entries are applied.
 */

import { AlarmStore } from '../../apply/alarm-store.js';
import { KvApplier } from '../../apply/kv-applier.js';
import { responseBytesMax } from '../../apply/outcome.js';
import { StateMachine } from '../../apply/state-machine.js';
import type { Guard } from '../../auth/guard.js';
import { AuthStore } from '../../auth/store.js';
import type { Tokens } from '../../auth/tokens.js';
import { UserGuard } from '../../auth/user-guard.js';
import type { Logger } from '../../base/logger.js';
import type { MemoryPlan } from '../../base/memory-plan.js';
import { memoryPlanOf } from '../../base/memory-plan.js';
import type { Counters, LeaseCounters } from '../../base/metrics/counters.js';
import { Unservable } from '../../base/storage/unservable.js';
import { withBudget } from '../../base/tasks/work.js';
import { printBytes } from '../../base/text/go-text.js';
import { membershipErrors } from '../../cluster/error-texts.js';
import { MembershipStore } from '../../cluster/store.js';
import { LeaseStore, ttlSecondsMin } from '../../lease/store.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import { PagedKeyIndex, type PagedKeyIndexOptions } from '../../mvcc/index/paged-key-index.js';
import type { SavedIndex } from '../../mvcc/index/saved-index.js';
import type { KeyIndex } from '../../mvcc/key-index.js';
import { loadStore } from '../../mvcc/loader.js';
import { PlainIndex } from '../../mvcc/plain-index.js';
import { Store } from '../../mvcc/store.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { storeLease } from '../../v2/marker-leases.js';
import { V2Store } from '../../v2/store.js';
import type { MemberOptions } from '../config/options.js';
import { loadMembers } from '../records/recorded-members.js';

export interface ReplicatedStateDeps {
  readonly values: ValueStore;
  readonly log: Logger;
  readonly counters: Counters;
  readonly tokens: Tokens;
  /** Decides what each caller may do. Defaults to checking the stored users and roles. */
  readonly guard?: Guard | undefined;
  /** Loads the saved key index, if it still matches the values. Only the store may keep a reference to it. */
  readonly loadIndex?: () => SavedIndex | undefined;
  /** Sizes of the key index's memory chunks. Tests use small ones. */
  readonly index?: PagedKeyIndexOptions | undefined;
}

export class ReplicatedState {
  readonly auth: AuthStore;
  readonly tokens: Tokens;
  readonly guard: Guard;
  readonly log: Logger;
  readonly leases: LeaseStore;
  readonly store: Store;
  readonly members: MembershipStore;
  readonly alarms: AlarmStore;
  readonly v2: V2Store;
  readonly kv: KvApplier;
  readonly machine: StateMachine;
  readonly budget: MemoryPlan;
  readonly #options: MemberOptions;
  readonly #indexOptions: PagedKeyIndexOptions | undefined;

  constructor(options: MemberOptions, deps: ReplicatedStateDeps) {
    const { values, log, counters, index, tokens } = deps;
    const budget = memoryPlanOf(options);
    this.budget = budget;
    this.log = log;
    this.auth = new AuthStore(values, tokens);
    this.tokens = tokens;
    const { usersByCertificate } = options;
    this.guard = deps.guard ?? new UserGuard({ store: this.auth, tokens, usersByCertificate });
    this.#options = options;
    this.#indexOptions = index;
    const { electionMs, heartbeatMs, learnersMax } = options;
    this.leases = new LeaseStore(values, ttlSecondsMin(Math.floor(electionMs / heartbeatMs), heartbeatMs));
    if (options.plainIndex)
      log.warn('keys are found through the plain index, as --plain-index says: large reads are slow');
    // The operator may have chosen the plain index to avoid a crash that the saved one causes.
    const savedIndex = options.plainIndex ? undefined : deps.loadIndex?.();
    const indexedRevision = savedIndex?.revision;
    this.store = new Store(
      { index: savedIndex?.index ?? this.newIndex(), values, leases: this.leases, counters: counters.mvcc, log },
      { ...options, sortedRangeBytesMax: budget.sortedRangeBytesMax },
    );
    this.leases.load(Number.POSITIVE_INFINITY);
    const loading = withBudget(4000, (slice) => loadStore(this.store, slice, indexedRevision));
    while (!loading.next().done) rejectTooLarge(this.store.index, budget);
    countLeases(this.leases, counters.lease);
    this.members = new MembershipStore(learnersMax);
    loadMembers(values, this.members);
    // A member that is still joining may be at a point in the log where the cluster had more learners.
    if (this.members.hasPublished(options.memberId)) rejectTooManyLearners(this.members, learnersMax);
    this.alarms = new AlarmStore(values);
    this.v2 = new V2Store(values);
    while (!this.loadV2(Number.POSITIVE_INFINITY));
    // The v2 store's records exist for as long as its marker lease does.
    bindV2StoreToLease(this.leases, this.v2);
    this.kv = new KvApplier(this.store, options.quotaBytes, responseBytesMax, options.sliceCost, budget);
    this.machine = new StateMachine({ ...this, persistCheckpoints: options.leaseCheckpointPersist });
  }

  /** Loads up to `max` more records of the v2 store. Returns true when all are loaded. */
  loadV2(max: number): boolean {
    const applied = readRecordedNumber(this.store.values, appliedKey);
    return this.v2.load(max, { opened: this.leases.has(storeLease), applied });
  }

  /** Returns an empty index of the kind that this member uses. */
  newIndex(): KeyIndex {
    return this.#options.plainIndex ? new PlainIndex() : new PagedKeyIndex(this.#indexOptions);
  }
}

/** Avoids a silent OOM kill if the memory limit was lowered, or the data came from a larger member. */
function rejectTooLarge(index: KeyIndex, { indexBytes, limitBytes }: MemoryPlan): void {
  if (!(index instanceof PagedKeyIndex) || index.usedBytes <= indexBytes) return;
  throw new Unservable(
    `the keys and revisions do not fit in the memory limit of ${printBytes(limitBytes)}`,
    'raise the memory limit; the data is intact',
  );
}

/** `--max-learners` also applies to the learners that the cluster already has. */
function rejectTooManyLearners(members: MembershipStore, max: number): void {
  if (members.list().filter(({ isLearner }) => isLearner).length <= max) return;
  throw new Error(membershipErrors.tooManyLearners);
}

function bindV2StoreToLease(leases: LeaseStore, store: V2Store): void {
  leases.addListener({
    granted(slot) {
      if (leases.idOf(slot) === storeLease) store.open();
    },
    revoked(slot) {
      if (leases.idOf(slot) === storeLease) store.close();
    },
    restored() {},
  });
}

/** Must run after the store is loaded, because the metrics count only leases that are granted from now on. */
function countLeases(store: LeaseStore, counters: LeaseCounters): void {
  store.addListener({
    granted(slot) {
      counters.granted++;
      counters.ttlSeconds.observe(store.ttlSecondsOf(slot));
    },
    revoked: () => counters.revoked++,
    restored() {},
  });
}
