/**
 * Members tell each other while they are low on memory or disk space. A report is repeated for as long as it holds, and
 * expires otherwise, so a member that has died or was cut off holds nobody up.
 */
import { noBytes } from '../../base/bytes.js';
import { type ClusterId, idToHex, type MemberId } from '../../base/ids.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { Peers } from '../peers/peers.js';
import type { Report } from './pressure.js';

/** Followed by `MEMBER/REPORT`. */
export const pressurePrefix = '/members/pressure/';
const repeatMs = 1000;
const lifetimeMs = 5000;
/** A voter that restarts is counted on for this long. */
const absenceMsMax = 10_000;

export interface PressureReportParts {
  readonly member: { readonly memberId: MemberId; readonly clusterId: ClusterId; nowMs(): number };
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Peers;
}

interface Peer {
  seenMs: number;
  heard: Report;
  heardMs: number;
  told: Report;
  toldMs: number;
  /** One request at a time keeps the reports in order. */
  isAsking: boolean;
}

export class PressureReports {
  readonly #parts: PressureReportParts;
  readonly #peers = new Map<MemberId, Peer>();

  constructor(parts: PressureReportParts) {
    this.#parts = parts;
  }

  /** Returns false if the cluster has no such member. */
  received(idInHex: string, report: Report): boolean {
    const { member, members } = this.#parts;
    const id = members.list().find((each) => idToHex(each.id) === idInHex)?.id;
    if (id !== undefined) Object.assign(this.#peer(id), { heard: report, heardMs: member.nowMs() });
    return id !== undefined;
  }

  /** What is known of the other members now. */
  survey(): {
    readonly lowPeers: readonly MemberId[];
    readonly hasOldPeer: boolean;
    readonly hasQuorumWithRoom: boolean;
  } {
    const { member, members, peers } = this.#parts;
    const nowMs = member.nowMs();
    const lowPeers: MemberId[] = [];
    let [voters, withRoom, hasOldPeer] = [0, 0, false];
    for (const { id, isLearner } of members.list()) {
      if (!isLearner) voters++;
      if (id === member.memberId) continue;
      const peer = this.#peer(id);
      if (peers.activeSinceMs(id) !== undefined) {
        peer.seenMs = nowMs;
        hasOldPeer ||= !peers.supports(id, 'pressure');
      }
      const report = nowMs - peer.heardMs < lifetimeMs ? peer.heard : 'ok';
      if (report === 'low') lowPeers.push(id);
      if (report === 'ok' && !isLearner && nowMs - peer.seenMs < absenceMsMax) withRoom++;
    }
    return { lowPeers, hasOldPeer, hasQuorumWithRoom: withRoom > voters / 2 };
  }

  /** Tells the peers for which it is news, or about to expire. */
  tell(report: Report): void {
    const { member, peers } = this.#parts;
    const nowMs = member.nowMs();
    for (const [id, peer] of this.#peers) {
      const isDue = peer.told !== report || (report !== 'ok' && nowMs - peer.toldMs >= repeatMs);
      if (!isDue || peer.isAsking || peers.activeSinceMs(id) === undefined || !peers.supports(id, 'pressure')) continue;
      Object.assign(peer, { told: report, toldMs: nowMs, isAsking: true });
      const path = `${pressurePrefix}${idToHex(member.memberId)}/${report}`;
      const headers = { 'x-etcd-cluster-id': idToHex(member.clusterId) };
      peers.ask(id, { method: 'POST', path, headers, body: noBytes, timeoutMs: 2 * repeatMs }, () => {
        peer.isAsking = false;
      });
    }
  }

  #peer(id: MemberId): Peer {
    const seenMs = this.#parts.member.nowMs();
    const peer = this.#peers.get(id) ?? { seenMs, heard: 'ok', heardMs: 0, told: 'ok', toldMs: 0, isAsking: false };
    this.#peers.set(id, peer);
    return peer;
  }
}
