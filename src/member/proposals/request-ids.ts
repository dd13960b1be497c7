/**
 * Ids of requests, and of leases whose client chose no id. They are unique across members and restarts, without any
 * coordination.
 *
 *     63        48 47                      8 7        0
 *     | member id | Unix ms when it started | counter |     the low 48 bits are counted up as one number
 *
 * Source: etcd `pkg/idutil`. The counter may overflow into the time, as intended there.
 */
import type { LeaseId, MemberId } from '../../base/ids.js';

const lowBits = 2 ** 48;

export class RequestIds {
  /** The low 16 bits of the member's id, which are the top bits of every request id. */
  readonly prefix: number;
  #suffix: number;

  constructor(memberId: MemberId, startedWallMs: number) {
    this.prefix = Number(memberId & 0xffffn);
    this.#suffix = (startedWallMs % 2 ** 40) * 256;
  }

  /** Returns the low 48 bits of the next id, which are unique within a run. With `prefix`, they form the full id. */
  next(): number {
    this.#suffix = (this.#suffix + 1) % lowBits;
    return this.#suffix;
  }

  /** The high 32 bits of the id whose low 48 bits are `suffix`. */
  high(suffix: number): number {
    return this.prefix * 0x1_0000 + Math.floor(suffix / 0x1_0000_0000);
  }

  /** The low 48 bits of an id that is given as two halves, or -1 if another member created it. */
  suffixOf(high: number, low: number): number {
    if (high >>> 16 !== this.prefix) return -1;
    return (high & 0xffff) * 0x1_0000_0000 + low;
  }

  /** A lease id in etcd's form: a request id without its sign bit. */
  nextLeaseId(): LeaseId {
    const suffix = this.next();
    return ((BigInt(this.prefix & 0x7fff) << 48n) | BigInt(suffix)) as LeaseId;
  }
}
