/**
 * Checks each renewal and each expiry of a lease when it happens.
 *
 *     a renewal      is done by a leader, after the request arrived. A quorum has followed that leader within an election
 *                    timeout before the request, or after it if the leader was handing over.
 *                    The lease has not expired, gets its full TTL, and keeps no earlier checkpoint.
 *     an expiry      is proposed by a leader whose quorum has followed it until an election timeout before the lease's
 *                    end. That end counts from the grant, the last renewal, and the election of this leader.
 */
import { fromBinary } from '@bufbuild/protobuf';
import { requestField } from '../../apply/request-field.js';
import type { LeaseId } from '../../base/ids.js';
import { LeaseRevokeRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import type { SimHost } from '../machine/host.js';
import { assert } from './checker.js';
import type { Model } from './model.js';
import type { ClusterContext, Moment, RaftSteps } from './raft-steps.js';

export interface LeaseContext extends Pick<ClusterContext, 'now'> {
  readonly model: Model;
  catchUp(host: SimHost): void;
  leaseMs(seconds: number): number;
  /** When the committed entry at `index` was first written. */
  writtenMsOf(index: number): number;
}

/** A moment at which a leader extended a lease's deadline. */
interface Renewal extends Moment {
  readonly confirmed: Moment;
  readonly transfer: Moment | undefined;
}

export class LeaseSteps {
  renewals = 0;
  readonly #cluster: LeaseContext;
  readonly #renewed = new Map<bigint, Renewal[]>();

  constructor(cluster: LeaseContext) {
    this.#cluster = cluster;
  }

  attach(host: SimHost, raft: RaftSteps): void {
    this.#interceptDeadlines(host, raft);
    this.#interceptRequests(host);
  }

  #interceptDeadlines(host: SimHost, raft: RaftSteps): void {
    const { deadlines, leases, member, options } = host.assembled;
    const [{ renew, promote }, { proposeAsLeader }] = [deadlines, member];
    const cluster = this.#cluster;
    /** The earliest end of each lease, while this member leads. */
    const endsMs = new Map<bigint, number>();
    deadlines.promote = (extendMs) => {
      promote.call(deadlines, extendMs);
      endsMs.clear();
      cluster.catchUp(host);
      const { atMs } = cluster.now();
      for (const [id, { ttlSeconds, remainingSeconds }] of cluster.model.leasesAt(member.applied))
        if (remainingSeconds !== undefined) endsMs.set(id, atMs + cluster.leaseMs(remainingSeconds || ttlSeconds));
    };
    const extend = (slot: number) =>
      endsMs.set(leases.idOf(slot), cluster.now().atMs + cluster.leaseMs(leases.ttlSecondsOf(slot)));
    leases.addListener({ granted: extend, revoked: (slot) => endsMs.delete(leases.idOf(slot)), restored() {} });
    deadlines.renew = (slot) => {
      const [id, ttlSeconds] = [leases.idOf(slot), leases.ttlSecondsOf(slot)];
      assert(deadlines.remainingMs(slot) > 0, () => `lease ${id} has expired and is renewed`);
      renew.call(deadlines, slot);
      const leftMs = deadlines.remainingMs(slot);
      assert(leftMs > ttlSeconds * 1000 - 1, () => `lease ${id} is renewed for ${leftMs} ms of ${ttlSeconds} s`);
      raft.updateLastQuorum();
      const renewal = { ...cluster.now(), confirmed: raft.lastQuorum, transfer: raft.transfer };
      this.#renewed.set(id, [...(this.#renewed.get(id) ?? []), renewal]);
      extend(slot);
    };
    member.proposeAsLeader = (field, bytes, waiter) => {
      if (field === requestField.leaseRevoke && member.isLeader) {
        const { ID: id } = fromBinary(LeaseRevokeRequestSchema, bytes);
        const [endMs, { atMs }] = [endsMs.get(id) ?? 0, cluster.now()];
        assert(atMs >= endMs, () => `lease ${id} ends at ${atMs} ms, and not at ${endMs} ms`);
        raft.updateLastQuorum();
        const hadQuorum = raft.lastQuorum.atMs > endMs - options.electionMs;
        assert(
          hadQuorum,
          () => `lease ${id} is expired by a leader that has had no quorum since ${raft.lastQuorum.atMs} ms`,
        );
      }
      proposeAsLeader.call(member, field, bytes, waiter);
    };
  }

  /** Intercepts every renewal that a client requests, whichever member leads. */
  #interceptRequests(host: SimHost): void {
    const { lessor } = host.server.services;
    const { renew } = lessor;
    lessor.renew = (id, waiter) => {
      const arrival = this.#cluster.now();
      renew.call(lessor, id, {
        renewed: (ttlSeconds) => {
          if (ttlSeconds > 0) this.#checkRenewal(host, id, arrival);
          waiter.renewed(ttlSeconds);
        },
        failed: (error) => waiter.failed(error),
      });
    };
  }

  #checkRenewal(host: SimHost, id: LeaseId, arrival: Moment): void {
    const { electionMs } = host.assembled.options;
    const cluster = this.#cluster;
    const since = (this.#renewed.get(id) ?? []).filter(({ step }) => step > arrival.step);
    assert(since.length > 0, () => `lease ${id} is renewed, and no leader has moved its deadline`);
    const hasQuorum = ({ confirmed, transfer }: Renewal) =>
      transfer !== undefined && transfer.step < arrival.step
        ? confirmed.step > arrival.step
        : confirmed.atMs > arrival.atMs - electionMs;
    assert(since.some(hasQuorum), () => `lease ${id} is renewed by a leader that may have been deposed`);
    cluster.catchUp(host);
    const { remainingSeconds = 0, index = 0 } = cluster.model.leaseAt(id, cluster.model.applied) ?? {};
    const isStale = remainingSeconds > 0 && cluster.writtenMsOf(index) < arrival.atMs;
    assert(!isStale, () => `lease ${id} is renewed, and keeps the checkpoint of entry ${index}`);
    this.renewals++;
  }
}
