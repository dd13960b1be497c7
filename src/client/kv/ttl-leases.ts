/**
 * Grants the leases of `ttlSeconds`, and revokes those that later writes have left without keys.
 *
 * An ID ends in a checksum of its first half. Any client can thus tell such a lease from a program's own, which must
 * stay even if it is empty.
 */
import { randomInt } from 'node:crypto';
import { leaseService } from '../../gen/api.js';
import type { CallOptions } from '../caller.js';
import type { Remaining } from '../deadline.js';
import { EtcdError } from '../errors.js';
import type { ClientParts } from '../parts.js';
import { perClient } from '../per-client.js';
import { RecentMap } from '../recent-map.js';
import { idOf } from './keys.js';

const idFrom = (random: bigint): bigint =>
  (random << 31n) | BigInt.asUintN(31, ((random + 1n) * 0x9e3779b97f4a7c15n) >> 29n);

const isTtlLease = (id: bigint): boolean => id === idFrom(id >> 31n);

/** A put that has moved a key to a new lease. */
export interface Move {
  readonly key: Uint8Array;
  readonly to: bigint;
  /** Undefined or 0 if the key had no lease, or the put did not return the previous pair. */
  readonly from: bigint | undefined;
}

export class TtlLeases {
  /** False once this client's user has turned out to write keys that it may not read. */
  mayRead = true;
  /** The last lease of each key, for a key that was deleted meanwhile or cannot be read. */
  readonly #last = new RecentMap<bigint>(4096);

  async grant({ caller }: ClientParts, ttlSeconds: number, remaining: Remaining): Promise<bigint> {
    for (;;) {
      const request = { ID: idFrom(BigInt(randomInt(2 ** 32))), TTL: Math.ceil(ttlSeconds) };
      try {
        return (await caller.call(leaseService.leaseGrant, request, remaining())).ID;
      } catch (cause) {
        if (!(cause instanceof EtcdError && cause.is('leaseExists'))) throw cause;
      }
    }
  }

  /** Revokes, in the background, the leases that the write at `revision` has emptied. */
  revokeReplaced(parts: ClientParts, moves: readonly Move[], revision: number, options: CallOptions): void {
    const replaced = new Set<bigint>();
    for (const { key, from, to } of moves) {
      const id = idOf(key);
      replaced.add(from || (this.#last.get(id) ?? 0n));
      this.#last.set(id, to);
    }
    const revokeIfEmpty = async (ID: bigint) => {
      const { TTL, keys, header } = await parts.caller.call(leaseService.leaseTimeToLive, { ID, keys: true }, options);
      // A member that lags behind may not know of the lease's other keys yet.
      const isEmpty = TTL >= 0 && keys.length === 0 && (header?.revision ?? 0) >= revision;
      if (isEmpty) await parts.caller.call(leaseService.leaseRevoke, { ID }, options);
    };
    for (const id of replaced)
      if (isTtlLease(id) && parts.keeper.find(id) === undefined) parts.keeper.removals.add(revokeIfEmpty(id));
  }
}

export const ttlLeasesOf = perClient(() => new TtlLeases());
