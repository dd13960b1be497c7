/**
 * Bounds the calls that the proxy has forwarded and that are still unanswered. The rest wait here, where their clients
 * can take turns. To a member they would all be one client, whose calls and pings wait for one another.
 *
 * 1. Reads, writes and lease requests each have their own slots. Other calls need none, so an `Unlock` never waits.
 * 2. Connections that wait take turns, each in its own order, and one connection leaves a quarter of the slots.
 * 3. Connections whose latest call was small have their own slots too, so that they wait for no round of large calls.
 * 4. A call frees its slot when it ends, or when its response waits for its client or for memory.
 * 5. While others wait, so does a call that has been unanswered for a second. A hung member thus blocks nobody.
 */
import { lanes } from '../../rpc/clients/fair-shares.js';
import type { Call } from '../../wire/grpc/service.js';
import { type Claim, type Holder, Lane } from '../../wire/transit/lane.js';

/** Enough to fill a member's batches, and few enough to be answered in a fraction of a second. */
export const slotsPerLane = 512;

const patience = { aside: { ms: 1000, lanes: Infinity }, stalledMs: Infinity, slowMs: Infinity };

/** What one connection has of one class of slots. */
interface Client {
  /** Whether the latest call to end was small. */
  isLight: boolean;
  /** It changes only while none of the connection's calls waits, which keeps them in order. */
  lane: Lane;
  waiting: number;
}

/** One call's place in the queue, and then its slot. */
export class Slot implements Holder {
  readonly #client: Client;
  readonly #pool: SlotPool;
  readonly #start: (slot: Slot) => void;
  readonly #claim: Claim;
  #isWaiting = true;

  constructor(pool: SlotPool, client: Client, start: (slot: Slot) => void) {
    this.#pool = pool;
    this.#client = client;
    this.#start = start;
    client.waiting++;
    this.#claim = client.lane.reserve(client, 1, this);
    if (!this.#claim.isGranted) return;
    if (client.waiting === 1) this.#begin();
    else this.granted();
  }

  granted(): void {
    this.#pool.defer(() => this.#begin());
  }

  #begin(): void {
    if (this.#endWait()) this.#start(this);
  }

  #endWait(): boolean {
    if (!this.#isWaiting) return false;
    this.#isWaiting = false;
    this.#client.waiting--;
    return true;
  }

  /** Frees the slot, or leaves the queue. `wasSmall` tells whether both the request and the response were. */
  release(wasSmall = this.#client.isLight): void {
    this.#client.isLight = wasSmall;
    this.#endWait();
    this.#claim.release();
  }

  /** A slot is held only while its member is silent, and is never taken away. */
  progress(): number {
    return 0;
  }

  giveWay(): void {}
}

/** The slots of one class of calls. */
export class SlotPool {
  readonly #light = new Lane(slotsPerLane, patience);
  readonly #other = new Lane(slotsPerLane, patience);
  readonly #clients = new WeakMap<object, Client>();

  constructor(readonly defer: (callback: () => void) => void) {}

  /** Calls `start` now or in the call's turn, unless the slot is released first. */
  take(call: Pick<Call, 'connection' | 'httpConnection'>, start: (slot: Slot) => void): Slot {
    const connection = call.connection ?? call.httpConnection ?? call;
    let client = this.#clients.get(connection);
    if (client === undefined) {
      client = { isLight: false, lane: this.#other, waiting: 0 };
      this.#clients.set(connection, client);
    }
    if (client.waiting === 0) client.lane = client.isLight ? this.#light : this.#other;
    return new Slot(this, client, start);
  }

  tick(elapsedMs: number): void {
    this.#light.tick(elapsedMs);
    this.#other.tick(elapsedMs);
  }
}

export class CallSlots {
  readonly #pools: Readonly<Record<'read' | 'write' | 'lease', SlotPool>>;
  #tickedMs: number | undefined;

  /** `defer` runs callbacks in order, once the current event has been handled. */
  constructor(defer: (callback: () => void) => void) {
    this.#pools = { read: new SlotPool(defer), write: new SlotPool(defer), lease: new SlotPool(defer) };
  }

  /** Returns undefined for a method whose calls need no slot. */
  poolOf(path: string): SlotPool | undefined {
    const name = path === '/etcdserverpb.KV/RangeStream' ? 'read' : lanes[path];
    return name && this.#pools[name];
  }

  tick(nowMs: number): void {
    for (const pool of Object.values(this.#pools)) pool.tick(nowMs - (this.#tickedMs ?? nowMs));
    this.#tickedMs = nowMs;
  }
}
