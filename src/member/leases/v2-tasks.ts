/**
 * Background tasks for the v2 store. A member grants the marker lease which announces that it keeps the store, and
 * maintains its peers' markers. The leader also deletes expired nodes.
 *
 * Nothing happens in a cluster that does not use the v2 API.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import type { AlarmStore } from '../../apply/alarm-store.js';
import { type RequestField, requestField } from '../../apply/request-field.js';
import type { Bytes } from '../../base/bytes.js';
import { type LeaseId, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { LeaseGrantRequestSchema, LeaseRevokeRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { ttlSecondsMax } from '../../lease/store.js';
import { memberMarker, membersWithoutStore, storeLease } from '../../v2/marker-leases.js';
import { isAuthEnabled } from '../../v2/users.js';
import { defaultV2Request, writeV2Request } from '../../wire/messages/v2-request.js';
import { Writer } from '../../wire/proto/writer.js';
import type { LocalMember } from '../local/local-member.js';
import { backgroundContext } from '../ports/member-api.js';
import type { World } from '../ports/world.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import { PeerMarkers } from './peer-markers.js';

const expireEveryMs = 500;

export interface V2TaskDeps extends Pick<ReplicatedState, 'guard' | 'leases' | 'members' | 'v2'> {
  readonly member: Pick<LocalMember, 'memberId' | 'leader' | 'isLeader' | 'propose' | 'readIndex' | 'nowMs'>;
  readonly world: Pick<World, 'wallMs' | 'peers'>;
  readonly alarms: Pick<AlarmStore, 'noSpace' | 'corrupt'>;
  readonly log: Logger;
}

export class V2Tasks {
  readonly #deps: V2TaskDeps;
  /** `--enable-v2`. */
  readonly #servesV2: boolean;
  readonly #peerMarkers: PeerMarkers;
  #isProposing = false;
  #expireAtMs = 0;
  /** Whether the v2 API requires a login while the v3 API does not, as of the last tick. */
  hasOnlyV2Auth = false;

  constructor(deps: V2TaskDeps, serves: boolean) {
    this.#deps = deps;
    this.#servesV2 = serves;
    this.#peerMarkers = new PeerMarkers({
      member: deps.member,
      members: deps.members,
      leases: deps.leases,
      peers: deps.world.peers,
      change: (action, lease, done) => this.#propose(...leaseRequest(action, lease), done),
    });
  }

  tick(nowMs: number): void {
    const { member } = this.#deps;
    this.#checkAuth();
    this.updatePeerMarkers();
    if (member.leader === noMember || this.#isProposing) return;
    this.#updateMarker();
    if (member.isLeader && nowMs >= this.#expireAtMs) this.#expire(nowMs);
  }

  /** Also called when a member is added, because it may publish before the next tick. */
  updatePeerMarkers(): void {
    const { member, alarms, v2 } = this.#deps;
    // Propose nothing that an alarm would reject, because it would only grow the log.
    const canPropose = member.leader !== noMember && !alarms.corrupt;
    if (!canPropose || !this.#isStoreUsed) return;
    this.#peerMarkers.revoke();
    if (!alarms.noSpace && v2.state !== 'lost') this.#peerMarkers.grant();
  }

  /** Whether this member's marker lease exists, or is not needed. */
  get isSettled(): boolean {
    const { leases, v2, member } = this.#deps;
    return !this.#isStoreUsed || v2.state === 'lost' || leases.has(memberMarker(member.memberId));
  }

  /** Whether any member uses the v2 store, in which case all members maintain it. */
  get #isStoreUsed(): boolean {
    const { leases, members } = this.#deps;
    return this.#servesV2 || leases.has(storeLease) || members.list().some(({ id }) => leases.has(memberMarker(id)));
  }

  #checkAuth(): void {
    const { v2, guard, log } = this.#deps;
    const hasWarned = this.hasOnlyV2Auth;
    this.hasOnlyV2Auth = isAuthEnabled(v2) && guard.allowsAll;
    if (!this.hasOnlyV2Auth || hasWarned) return;
    log.warn(
      'only the v2 API has authentication, so any client can use the v3 API, and fill the quota that both share',
      {
        'what-to-do':
          "enable v3 authentication too; until then, snapshots and membership changes through v3 need v2's root: give backup jobs --user root; see docs/how-to/auth.md",
      },
    );
  }

  #updateMarker(): void {
    const { leases, v2, member, log } = this.#deps;
    if (!this.#isStoreUsed) return;
    const own = memberMarker(member.memberId);
    if (v2.state === 'lost') {
      if (!leases.has(own)) return;
      log.error('this member got its data from one without the v2 store', { 'what-to-do': 'see docs/reference/v2.md' });
      return this.#proposeExclusive(...leaseRequest('revoke', own));
    }
    if (!leases.has(own)) this.#proposeExclusive(...leaseRequest('grant', own));
    else if (!leases.has(storeLease) && membersWithoutStore(this.#deps).length === 0)
      this.#proposeExclusive(...leaseRequest('grant', storeLease));
  }

  #expire(nowMs: number): void {
    const { v2, world } = this.#deps;
    const wallMs = world.wallMs();
    const hasExpiredNodes = v2.state === 'open' && v2.nextExpiryMs <= wallMs;
    if (!hasExpiredNodes || membersWithoutStore(this.#deps).length > 0) return;
    this.#expireAtMs = nowMs + expireEveryMs;
    const writer = new Writer();
    const request = { ...defaultV2Request, method: 'SYNC', time: BigInt(wallMs) * 1_000_000n };
    writeV2Request(writer, request);
    this.#proposeExclusive(requestField.v2, writer.copy());
  }

  /** Proposes a request, and blocks further ones until it ends. If it fails, the next tick retries. */
  #proposeExclusive(field: RequestField, bytes: Bytes): void {
    this.#isProposing = true;
    this.#propose(field, bytes, () => {
      this.#isProposing = false;
    });
  }

  #propose(field: RequestField, bytes: Bytes, done: () => void): void {
    const { member, guard } = this.#deps;
    const context = { ...backgroundContext, caller: guard.internalCaller };
    member.propose(field, bytes, 0, bytes.length, { context, applied: done, failed: done });
  }
}

function leaseRequest(action: 'grant' | 'revoke', ID: LeaseId): [field: RequestField, bytes: Bytes] {
  if (action === 'revoke')
    return [requestField.leaseRevoke, toBinary(LeaseRevokeRequestSchema, create(LeaseRevokeRequestSchema, { ID }))];
  const request = create(LeaseGrantRequestSchema, { ID, TTL: BigInt(ttlSecondsMax) });
  return [requestField.leaseGrant, toBinary(LeaseGrantRequestSchema, request)];
}
