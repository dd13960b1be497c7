/**
 * Records which client last granted or renewed each lease through this member, so that an operator can find the holder
 * of a lock. This is local state: after a restart, a lease has no entry until its next renewal.
 */
import type { LeaseId } from '../base/ids.js';
import type { LeaseStore } from './store.js';

export interface Renewer {
  /** Its name in the usage tables, such as `user:billing`. */
  readonly client: string;
  readonly address: string;
}

/** Limits the cache that lets all leases of a connection share one `Renewer`. */
const cachedRenewersMax = 1024;

export class Renewers {
  readonly #store: Pick<LeaseStore, 'slotOf' | 'idOf' | 'ttlSecondsOf'>;
  readonly #nowMs: () => number;
  readonly #renewersByAddress = new Map<string, Renewer>();
  // These are indexed by the lease's slot. Slots are reused, so the ID tells whether an entry is still valid.
  #ids = new BigInt64Array(0);
  #timesMs = new Float64Array(0);
  #renewers: (Renewer | undefined)[] = [];

  constructor(store: Pick<LeaseStore, 'slotOf' | 'idOf' | 'ttlSecondsOf'>, nowMs: () => number) {
    this.#store = store;
    this.#nowMs = nowMs;
  }

  record(id: LeaseId, client: string, address: string): void {
    const slot = this.#store.slotOf(id);
    if (slot < 0) return;
    if (slot >= this.#ids.length) this.#grow(slot + 64 + (slot >> 1));
    this.#ids[slot] = id;
    this.#timesMs[slot] = this.#nowMs();
    const cached = this.#renewers[slot];
    if (cached?.address !== address || cached.client !== client)
      this.#renewers[slot] = this.#renewerOf(client, address);
  }

  find(id: LeaseId): (Renewer & { readonly agoMs: number }) | undefined {
    const slot = this.#store.slotOf(id);
    const renewer = this.#ids[slot] === id ? this.#renewers[slot] : undefined;
    return renewer && { ...renewer, agoMs: Math.round(this.#nowMs() - (this.#timesMs[slot] ?? 0)) };
  }

  /** Counts the live leases of each address. One that was not renewed here within its TTL is renewed elsewhere. */
  leasesByAddress(): Map<string, number> {
    const counts = new Map<string, number>();
    const nowMs = this.#nowMs();
    for (let slot = 0; slot < this.#renewers.length; slot++) {
      const address = this.#renewers[slot]?.address;
      if (address === undefined || this.#store.idOf(slot) !== this.#ids[slot]) continue;
      if (nowMs - (this.#timesMs[slot] ?? 0) < 1000 * this.#store.ttlSecondsOf(slot))
        counts.set(address, (counts.get(address) ?? 0) + 1);
    }
    return counts;
  }

  #renewerOf(client: string, address: string): Renewer {
    const cached = this.#renewersByAddress.get(address);
    if (cached?.client === client) return cached;
    if (this.#renewersByAddress.size >= cachedRenewersMax) this.#renewersByAddress.clear();
    const renewer = { client, address };
    this.#renewersByAddress.set(address, renewer);
    return renewer;
  }

  #grow(slots: number): void {
    const [ids, timesMs] = [new BigInt64Array(slots), new Float64Array(slots)];
    ids.set(this.#ids);
    timesMs.set(this.#timesMs);
    [this.#ids, this.#timesMs] = [ids, timesMs];
    this.#renewers.length = slots;
  }
}
