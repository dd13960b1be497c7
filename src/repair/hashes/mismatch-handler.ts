/**
 * Acts on a difference between members that `HashCheck` has confirmed.
 *
 *     this member differs from a majority      it rebuilds itself; if it cannot, CORRUPT names it
 *     another one does                         it is asked to check itself; if it does not do that, CORRUPT names it
 *     no majority, or only one with copies     CORRUPT names member 0, as in etcd
 *
 * A voter that does not respond may still decide a split, so the alarm waits for it. It waits only for a limited time:
 * one member serves wrong data meanwhile, and the absent voter's own repair may be waiting for the split to end.
 */

import type { AlarmStore } from '../../apply/alarm-store.js';
import { noBytes } from '../../base/bytes.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { HashComparison } from '../../diagnosis/hash-comparison.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { raiseCorrupt } from '../../member/ports/internal-requests.js';
import type { MemberApi } from '../../member/ports/member-api.js';
import type { Peers } from '../../member/ports/peers.js';
import type { Repair } from '../repair.js';
import type { ClusterHashes } from './revision-counts.js';

/** The peer route that requests a self-check. Status 200: the member will check, and repair itself if it differs. */
export const checkHashPath = '/quorate/check-hash';

const selfCheckRequest = {
  method: 'POST',
  path: checkHashPath,
  headers: { 'Content-Length': '0' },
  body: noBytes,
  timeoutMs: 10_000,
} as const;
/** After this many mismatches and this much time, a member is assumed not to repair itself. */
const selfRepairLimit = { times: 3, ms: 60_000 };

export type Mismatch = Exclude<HashComparison, { kind: 'unknown' }>;

interface MismatchHandlerDeps {
  readonly member: Pick<MemberApi, 'memberId' | 'propose' | 'nowMs'>;
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Pick<Peers, 'request'>;
  readonly alarms: Pick<AlarmStore, 'list'>;
  readonly repair: Pick<Repair, 'isPossible' | 'onHashMismatch'>;
  readonly log: Logger;
}

export class MismatchHandler {
  readonly #deps: MismatchHandlerDeps;
  /** How often, and since when, a repair of each member was expected. `noMember` stands for a split. */
  readonly #expectedRepairs = new Map<MemberId, { readonly times: number; readonly sinceMs: number }>();

  constructor(deps: MismatchHandlerDeps) {
    this.#deps = deps;
  }

  handle(result: Mismatch, { revision, hashes }: ClusterHashes): void {
    const { member, members, log, repair } = this.#deps;
    // Only a voter may raise the alarm. It blocks all writes, and the cluster does not depend on a learner.
    const mayAlarm = members.list().some(({ id, isLearner }) => id === member.memberId && !isLearner);
    const fields = { revision, hashes: Object.fromEntries(hashes.map(({ id, hash }) => [idToHex(id), hash ?? null])) };
    if (result.kind === 'split') {
      log.error('the data of members differs, and no majority agrees', fields);
      const isFinal = result.isFinal || this.#isRepairOverdue(noMember);
      if (isFinal && mayAlarm) this.#raiseAlarm(noMember);
      return;
    }
    log.error('the data of members differs from the majority', { members: result.differing.map(idToHex), ...fields });
    const error = `its hash at revision ${revision} differs from that of a majority`;
    const differs = result.differing.includes(member.memberId);
    if (differs && repair.isPossible) repair.onHashMismatch(error);
    else if (mayAlarm && differs) this.#raiseAlarm(member.memberId);
    else if (mayAlarm) for (const id of result.differing) this.#requestSelfCheck(id);
  }

  /** Forgets the members that no longer differ, so that a later mismatch gets the full time for a repair. */
  forgetAllBut(differing: readonly MemberId[]): void {
    for (const id of this.#expectedRepairs.keys()) if (!differing.includes(id)) this.#expectedRepairs.delete(id);
  }

  /**
   * Asks a member to check itself. It will not repair itself if it is etcd, which responds with 404, or if its repairs
   * are off (409). A timeout raises no alarm, because the member may have halted for its repair already.
   */
  #requestSelfCheck(id: MemberId): void {
    if (this.#isRepairOverdue(id)) this.#raiseAlarm(id);
    this.#deps.peers.request(id, selfCheckRequest, (response) => {
      if (response?.status === 404 || response?.status === 409) this.#raiseAlarm(id);
    });
  }

  /** Counts one more mismatch that a repair should have ended, and returns whether `selfRepairLimit` is exceeded. */
  #isRepairOverdue(id: MemberId): boolean {
    const nowMs = this.#deps.member.nowMs();
    const { times = 0, sinceMs = nowMs } = this.#expectedRepairs.get(id) ?? {};
    this.#expectedRepairs.set(id, { times: times + 1, sinceMs });
    return times >= selfRepairLimit.times && nowMs - sinceMs >= selfRepairLimit.ms;
  }

  #raiseAlarm(id: MemberId): void {
    const { member, alarms, log } = this.#deps;
    if (alarms.list(AlarmType.CORRUPT).some(({ memberId }) => memberId === id)) return;
    log.warn('raising the CORRUPT alarm', { 'member-id': idToHex(id) });
    raiseCorrupt(member, id, log);
  }
}
