/**
 * Grants and revokes the [marker leases](../../v2/marker-leases.ts) of peers that cannot do so themselves.
 *
 *     it has never published     granted, so that a missing founder or a joining member stops no v2 write
 *     it has responded as etcd   revoked, whether it is new or was rolled back. A timeout proves nothing.
 *
 * Every member does this, because the leader may run etcd. A repeated request is rejected, and does
 * no harm. If a late revocation removes the marker of a member with a v2 store, that member grants it again.
 */
import type { LeaseId, MemberId } from '../../base/ids.js';
import type { Member } from '../../cluster/member.js';
import { type MarkerStores, memberMarker } from '../../v2/marker-leases.js';
import type { LocalMember } from '../local/local-member.js';
import { backgroundContext } from '../ports/member-api.js';
import { fanOut, getRequest, type Peers } from '../ports/peers.js';

/** etcd does not serve this path. */
const quorateOnlyPath = '/quorate/member?seconds=0&minutes=0';
const retryMs = 1000;

export interface PeerMarkerDeps extends MarkerStores {
  readonly member: Pick<LocalMember, 'memberId' | 'readIndex' | 'nowMs'>;
  readonly peers: Pick<Peers, 'activeSinceMs' | 'supports' | 'request'>;
  /** Proposes the change, and calls `done` whether or not it succeeds. */
  change(action: 'grant' | 'revoke', lease: LeaseId, done: () => void): void;
}

export class PeerMarkers {
  readonly #deps: PeerMarkerDeps;
  #isGranting = false;
  #isProbing = false;
  #probeAtMs = 0;

  constructor(deps: PeerMarkerDeps) {
    this.#deps = deps;
  }

  grant(): void {
    if (this.#isGranting || this.#peersNeedingMarker().length === 0) return;
    this.#isGranting = true;
    const done = () => {
      this.#isGranting = false;
    };
    // Catch up first. While old entries are replayed, etcd members look as if they had never published.
    this.#deps.member.readIndex({
      context: backgroundContext,
      confirmed: () => this.#changeAll('grant', this.#peersNeedingMarker(), done),
      failed: done,
    });
  }

  revoke(): void {
    const { member, leases, peers } = this.#deps;
    if (this.#isProbing || member.nowMs() < this.#probeAtMs) return;
    const suspects = this.#others().filter(({ id }) => this.#mayBeEtcd(id) && leases.has(memberMarker(id)));
    if (suspects.length === 0) return;
    this.#isProbing = true;
    const isEtcd = ({ id }: Member, onResult: (is: boolean) => void) =>
      peers.request(id, getRequest(quorateOnlyPath, retryMs), (response) => onResult(response?.status === 404));
    fanOut(suspects, isEtcd, (results) =>
      this.#changeAll(
        'revoke',
        suspects.filter((each) => results.get(each)),
        () => {
          this.#isProbing = false;
          this.#probeAtMs = member.nowMs() + retryMs;
        },
      ),
    );
  }

  #changeAll(action: 'grant' | 'revoke', members: readonly Member[], done: () => void): void {
    const change = ({ id }: Member, onResult: (_: undefined) => void) =>
      this.#deps.change(action, memberMarker(id), () => onResult(undefined));
    fanOut(members, change, done);
  }

  #peersNeedingMarker(): readonly Member[] {
    const { leases, peers } = this.#deps;
    return this.#others().filter(({ id, name, clientUrls }) => {
      if (clientUrls.length > 0 || leases.has(memberMarker(id))) return false;
      // A founder has its name from the start, so it looks like a member that has published no client URLs. While it is
      // connected, it manages its own marker.
      return name === '' ? !this.#mayBeEtcd(id) : peers.activeSinceMs(id) === undefined;
    });
  }

  /** True if a connected peer announces no features: it is etcd, or has only just connected. */
  #mayBeEtcd(id: MemberId): boolean {
    const { peers } = this.#deps;
    return peers.activeSinceMs(id) !== undefined && !peers.supports(id, 'pressure');
  }

  #others(): readonly Member[] {
    const { member, members } = this.#deps;
    return members.list().filter(({ id }) => id !== member.memberId);
  }
}
