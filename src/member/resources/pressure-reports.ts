/**
 * Voters notify their peers while they are low on memory or disk space. A report is repeated for as long as it holds,
 * and expires otherwise, so a member that has died or was cut off blocks nobody.
 */
import { noBytes } from '../../base/bytes.js';
import { type ClusterId, idToHex, type MemberId } from '../../base/ids.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { Peers } from '../ports/peers.js';
import { isFull, type SpaceStatus, type Voter } from './pressure.js';

/** The URL path prefix of a report, followed by `MEMBER/REPORT`. */
export const pressurePrefix = '/members/pressure/';
const repeatMs = 1000;
const lifetimeMs = 5000;
/** A voter that sends no report for this long after connecting is assumed to have space. */
export const reportGraceMs = 2000;

export interface PressureReportDeps {
  readonly member: { readonly memberId: MemberId; readonly clusterId: ClusterId; nowMs(): number };
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Peers;
  /** True on a leader for a follower that it cannot send new entries to, such as one that needs a snapshot. */
  isCatchingUp(id: MemberId): boolean;
}

interface Peer {
  /** When the peer was last seen connected, or `-Infinity` if it was full at that time. */
  lastSeenMs: number;
  hadSpace: boolean;
  received: SpaceStatus;
  receivedMs: number;
  sent: SpaceStatus;
  sentMs: number;
  /** One request at a time keeps the reports in order. */
  isSending: boolean;
}

export class PressureReports {
  readonly #deps: PressureReportDeps;
  readonly #peers = new Map<MemberId, Peer>();

  constructor(deps: PressureReportDeps) {
    this.#deps = deps;
  }

  /** Records a peer's report. Returns false if the cluster has no such member. */
  onReport(idInHex: string, report: SpaceStatus): boolean {
    const { member, members } = this.#deps;
    const id = members.list().find((each) => idToHex(each.id) === idInHex)?.id;
    if (id !== undefined) Object.assign(this.#peer(id), { received: report, receivedMs: member.nowMs() });
    return id !== undefined;
  }

  /**
   * Returns the state of all voters, with `own` as this member's status. A peer is present if it has been connected for
   * `connectedMs`. A negative value also counts peers that were not full and disconnected within that time.
   */
  voters(own: SpaceStatus, connectedMs: number): readonly Voter[] {
    const { member, members, peers } = this.#deps;
    const nowMs = member.nowMs();
    const voterOf = (id: MemberId): Voter => {
      if (id === member.memberId) return { id, status: own, isPresent: true, hadSpace: own === 'ok' };
      const peer = this.#peer(id);
      // Treat a peer that is catching up as disconnected, because the snapshot may turn out not to fit on its disk.
      const sinceMs = this.#deps.isCatchingUp(id) ? undefined : peers.activeSinceMs(id);
      const status = nowMs - peer.receivedMs < lifetimeMs ? peer.received : 'ok';
      if (sinceMs !== undefined) peer.lastSeenMs = isFull({ status }) ? Number.NEGATIVE_INFINITY : nowMs;
      peer.hadSpace = status === 'ok' && (peer.hadSpace || nowMs - (sinceMs ?? nowMs) >= reportGraceMs);
      const isPresent = sinceMs === undefined ? peer.lastSeenMs - nowMs > connectedMs : nowMs - sinceMs >= connectedMs;
      return { id, status, isPresent, hadSpace: peer.hadSpace };
    };
    return members.list().flatMap(({ id, isLearner }) => (isLearner ? [] : voterOf(id)));
  }

  /** Sends the status to each peer whose last report is outdated or about to expire. */
  send(status: SpaceStatus): void {
    const { member, members, peers } = this.#deps;
    const nowMs = member.nowMs();
    for (const { id } of members.list()) {
      if (id === member.memberId) continue;
      const peer = this.#peer(id);
      const isDue = peer.sent !== status || (status !== 'ok' && nowMs - peer.sentMs >= repeatMs);
      if (!isDue || peer.isSending) continue;
      const canReceive = peers.activeSinceMs(id) !== undefined && peers.supports(id, 'pressure');
      if (!canReceive) continue;
      Object.assign(peer, { sent: status, sentMs: nowMs, isSending: true });
      const path = `${pressurePrefix}${idToHex(member.memberId)}/${status}`;
      const headers = { 'x-etcd-cluster-id': idToHex(member.clusterId) };
      peers.request(id, { method: 'POST', path, headers, body: noBytes, timeoutMs: 2 * repeatMs }, () => {
        peer.isSending = false;
      });
    }
  }

  #peer(id: MemberId): Peer {
    const lastSeenMs = Number.NEGATIVE_INFINITY;
    const peer = this.#peers.get(id) ?? {
      lastSeenMs,
      hadSpace: true,
      received: 'ok',
      receivedMs: 0,
      sent: 'ok',
      sentMs: 0,
      isSending: false,
    };
    this.#peers.set(id, peer);
    return peer;
  }
}
