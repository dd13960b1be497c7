/**
 * Applies a stopped member's unapplied log entries, as its next start would. A tool can then save a state that has
 * every acknowledged write.
 *
 * It runs the real member code, without WAL writes or peers. A sole voter elects itself, and so commits all of its log.
 * Any other member applies only what it knows to be committed.
 */

import type { Bytes } from '../base/bytes.js';
import { check, isBug } from '../base/check.js';
import type { ClusterId, MemberId } from '../base/ids.js';
import type { Logger } from '../base/logger.js';
import { encodeSnapshotImage } from '../cluster/snapshot-image.js';
import { type MemberOptions, memberDefaults } from '../member/config/options.js';
import type { RecoveredLog } from '../member/log/recovered-log.js';
import type { DatabaseDump } from '../member/ports/database-dump.js';
import { noPeers } from '../member/ports/peers.js';
import type { World } from '../member/ports/world.js';
import { withoutRejectedLearners } from '../member/records/etcd-membership.js';
import type { SavedIndex } from '../mvcc/index/saved-index.js';
import { bumpRevision } from '../mvcc/revision-bump.js';
import type { ValueStore } from '../mvcc/value-store.js';
import { assemble } from './assembly.js';

export type ReplayOptions = Omit<MemberOptions, 'memberId' | 'clusterId'>;

export interface ReplayDeps {
  readonly identity: { readonly memberId: MemberId; readonly clusterId: ClusterId };
  /** The store that the replay modifies. Unless `isTentative`, pass a copy, never the member's own store. */
  readonly values: ValueStore;
  readonly recovered: RecoveredLog;
  readonly log: Logger;
  /** The member's own options, if they are known. Some affect how entries are applied. */
  readonly options?: ReplayOptions;
  readonly loadIndex?: () => SavedIndex | undefined;
  /** Never commits the values, and stops at the log's commit index, so the replay adds no entry of its own. */
  readonly isTentative?: boolean;
}

/** Disables the quota and snapshots during the replay. */
const limits = {
  quotaBytes: Number.POSITIVE_INFINITY,
  snapshotCount: Number.MAX_SAFE_INTEGER,
  logBytesMax: Number.POSITIVE_INFINITY,
};

export class Replay {
  readonly #assembly;
  /** The number of written batches that have not been reported as persisted yet. */
  #pendingBatches = 0;
  #isStarted = false;
  readonly #lastIndex: number;
  /** Why an entry could not be applied. The state stays as it was before that entry. */
  error: string | undefined;

  constructor(deps: ReplayDeps) {
    const { identity, values, recovered: stored, log, isTentative = false } = deps;
    this.#lastIndex = isTentative ? (stored.hardState?.commit ?? 0) : Number.POSITIVE_INFINITY;
    const recovered = { ...stored, entries: withoutRejectedLearners(stored.entries, values) };
    const options = {
      ...memberDefaults,
      ...deps.options,
      ...identity,
      ...limits,
      ...(isTentative && { commitEntries: Number.POSITIVE_INFINITY }),
      learnersMax: Number.POSITIVE_INFINITY,
      name: '',
      clientUrls: [],
    };
    this.#assembly = assemble(options, { world: this.#worldOf(deps), recovered, log, founders: () => [] });
  }

  #worldOf({ values, loadIndex }: ReplayDeps): World {
    return {
      nowMs: () => 0,
      wallMs: () => 0,
      random: () => 0,
      persist: () => this.#pendingBatches++,
      saveSnapshot: () => check(false, 'a replay takes no snapshots'),
      release() {},
      send() {},
      sendSnapshot: (_to, _message, _dump, done) => done(false),
      restore: () => check(false, 'a replay receives no snapshots'),
      loadIndex: () => loadIndex?.(),
      peers: noPeers,
      values,
    };
  }

  get applied(): number {
    return this.#assembly.member.applied;
  }

  /** Applies some more entries. Returns true when there are none left, or when one cannot be applied. */
  step(): boolean {
    const { member, loop } = this.#assembly;
    try {
      if (!this.#isStarted) loop.start();
      this.#isStarted = true;
      if (this.applied >= this.#lastIndex) return true;
      for (; this.#pendingBatches > 0; this.#pendingBatches--) loop.persisted();
      member.applyMore();
      return this.#pendingBatches === 0 && !member.isApplying;
    } catch (cause) {
      if (!isBug(cause)) throw cause;
      this.error = `entry ${this.applied + 1} cannot be applied: ${cause.message}`;
      return true;
    }
  }

  /** Raises the revision by `amount`, and marks it as compacted. Afterwards, the state is only good for a dump. */
  raiseRevision(amount: number, log: Logger): void {
    const { store } = this.#assembly;
    bumpRevision(store.values, store.revision, amount, log);
    store.revision += amount;
  }

  /** Returns the membership, encoded as in a `.snap` file. */
  membershipSnapshot(): Bytes {
    return encodeSnapshotImage(this.#assembly.members);
  }

  /** Call this after the last step. */
  dump(): DatabaseDump {
    const dump = this.#assembly.beginDump();
    check(dump !== undefined, 'nothing replaces the state during a replay');
    return dump;
  }
}
