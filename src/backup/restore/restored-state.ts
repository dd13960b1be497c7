/** A cluster's state in scratch files: a snapshot, plus log entries applied by the regular state machine. */

import { recordMembership } from '../../apply/cluster-requests.js';
import { noTokens } from '../../auth/tokens.js';
import type { Bytes } from '../../base/bytes.js';
import { noBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { type ClusterId, type LeaseId, noMember } from '../../base/ids.js';
import { endOfPrefix } from '../../base/keys/range-ends.js';
import { silentLogger } from '../../base/logger.js';
import { Counters } from '../../base/metrics/counters.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { memberDefaults } from '../../member/config/options.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import { decodeConfState } from '../../member/records/conf-state-record.js';
import { beginDump } from '../../member/snapshot/dump.js';
import { ReplicatedState } from '../../member/state/replicated-state.js';
import { appliedKey, buckets, confStateKey, readRecordedNumber, termKey } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { isV2 } from '../../raft/conf-change.js';
import { decodeConfChange } from '../../raft/conf-change-codec.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { KeyValue } from '../../wire/messages/key-value.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { type Entry, entryType } from '../../wire/raftpb/types.js';
import type { ApplySettings } from '../format/change-file.js';

export interface StoredPair {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly lease: LeaseId;
}

const scannedKeysMax = 1000;

export class RestoredState {
  readonly parts: ReplicatedState;
  /** The last entry that was applied. */
  index: number;
  /** When the cluster reached this state. */
  timeMs: number;
  readonly #values: ValueStore;
  readonly #request = new InternalRaftRequest();
  #term: number;

  constructor(values: ValueStore, settings: ApplySettings | undefined, timeMs: number) {
    const options = {
      ...memberDefaults,
      ...settings,
      learnersMax: Number.POSITIVE_INFINITY,
      quotaBytes: Number.POSITIVE_INFINITY,
      memberId: noMember,
      clusterId: 0n as ClusterId,
      name: '',
      clientUrls: [],
    };
    this.#values = values;
    this.parts = new ReplicatedState(options, {
      values,
      log: silentLogger,
      counters: new Counters(),
      tokens: noTokens,
    });
    this.index = readRecordedNumber(values, appliedKey);
    this.#term = readRecordedNumber(values, termKey);
    this.timeMs = timeMs;
  }

  get revision(): number {
    return this.parts.store.revision;
  }

  /** Applies the next entry. A compaction entry is only scheduled here, and `compact` runs it. */
  apply(entry: Entry): void {
    check(entry.index === this.index + 1, 'entries are applied in order, exactly once');
    if (entry.type !== entryType.normal) this.#changeMembers(entry);
    else if (entry.data.length > 0) {
      const { machine } = this.parts;
      const failure = this.#request.decode(entry.data, 0, entry.data.length);
      check(failure === decodeFailure.none, 'a committed entry holds a valid request');
      let outcome = machine.apply(this.#request, false, entry.index);
      while (outcome === undefined) outcome = machine.resume();
    }
    this.index = entry.index;
    this.#term = entry.term;
  }

  get hasCompactionDue(): boolean {
    return !this.parts.store.compactor.idle;
  }

  /** Runs the scheduled compactions, yielding after each slice. The result depends only on the last compaction. */
  *compact(): Generator<undefined, undefined> {
    for (const { compactor } = this.parts.store; !compactor.idle; yield) compactor.step(0);
  }

  /**
   * Applies a membership change. The restore replaces the membership later, but the started members decide whether v2
   * writes are accepted. The log does not show which additions `--max-learners` rejected, so all are applied, even with
   * duplicate URLs. That is harmless, because a rejected member never starts.
   */
  #changeMembers(entry: Entry): void {
    const { members } = this.parts;
    const change = decodeConfChange(entry);
    check(change !== undefined && !isV2(change), 'etcd changes one member at a time');
    const error = members.validate(change);
    if (error === undefined || error === 'peerUrlExists') recordMembership(this.#values, members.apply(change));
  }

  /** Dumps the database without its alarms, which concern the old members' disks and would block writes. */
  dump(): DatabaseDump {
    const { alarms } = this.parts;
    for (const { memberId, alarm } of alarms.list(AlarmType.NONE)) alarms.deactivate(memberId, alarm);
    this.parts.machine.record();
    const recorded = this.#values.getRecord(buckets.meta, confStateKey);
    const confState = recorded === undefined ? emptyConfState : decodeConfState(recorded);
    return beginDump(this.#values, { index: this.index, term: this.#term, confState, revision: this.revision });
  }

  /** Yields the keys that begin with `prefix`, in key order. */
  *pairs(prefix: Bytes): Generator<StoredPair, undefined> {
    const { store } = this.parts;
    const end = endOfPrefix(prefix);
    const pair = new KeyValue();
    // A restore that raises the revision stores an empty key, which no client can read or write.
    const first = prefix.length > 0 ? prefix : Uint8Array.of(0);
    for (let from: Bytes | undefined = first; from !== undefined;) {
      const found: (readonly [main: number, sub: number])[] = [];
      from = store.index
        .scan(from, end, 0, (_key, { main, sub }) => found.push([main, sub]) > 0, scannedKeysMax)
        ?.slice();
      for (const [main, sub] of found) {
        const stored = store.getStored(main, sub).slice();
        pair.decode(stored, 0, stored.length);
        yield { key: pair.key, value: pair.value, lease: pair.lease };
      }
    }
  }

  /** The number of keys, excluding the empty key left by an earlier restore. */
  get keyCount(): number {
    const { index } = this.parts.store;
    let hasEmptyKey = false;
    index.scan(
      noBytes,
      endOfPrefix(noBytes),
      0,
      (key) => {
        hasEmptyKey = key.length === 0;
        return false;
      },
      1,
    );
    return index.liveKeys - Number(hasEmptyKey);
  }
}
