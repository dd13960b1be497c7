/**
 * A client that sends random requests for a few keys, so that all combinations of requests soon meet on the same key.
 */
import { noBytes, utf8 } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import {
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { keyText } from '../../server/fixtures/key-text.js';
import type { Checker } from '../checkers/checker.js';
import { endOf } from '../checkers/model.js';
import type { SimHost } from '../machine/host.js';
import type { Exchange } from './exchange.js';
import type { KvClient } from './kv-client.js';
import type { LeaseClient } from './lease-client.js';
import { WatchClient } from './watch-client.js';
import type { Watches } from './watches.js';

/** Large enough to cover values above 4 KiB, which are compressed separately. */
export const valueBytesMax = 16_000;
const watchesMax = 4;
const openEnd = Uint8Array.of(0);

export interface ClientDeps {
  readonly random: Random;
  readonly exchange: Exchange;
  readonly checker: Checker;
  readonly kv: KvClient;
  readonly leases: LeaseClient;
  readonly watches: Watches;
  readonly keys: readonly Uint8Array[];
  /** Whether the client often deletes all keys after a given one. A run with many keys would lose them too soon. */
  readonly deletesRanges: boolean;
}

export class RandomClient {
  readonly #deps: ClientDeps;
  /** Leases that were granted or at least requested. */
  #leases: bigint[] = [];

  constructor(deps: ClientDeps) {
    this.#deps = deps;
  }

  step(): void {
    const { random, kv, leases, watches } = this.#deps;
    // Try to renew the lease that was just revoked: a leader with a slow disk may not have applied the revocation.
    if (leases.lastRevoked !== undefined) leases.keepAlive(leases.lastRevoked);
    leases.lastRevoked = undefined;
    const roll = random.below(100);
    if (roll < 30) this.#put();
    else if (roll < 38) this.#delete();
    else if (roll < 48) this.#txn();
    else if (roll < 66) this.range();
    else if (roll < 73) this.#grant();
    else if (roll < 76) leases.revoke(this.#randomLease());
    else if (roll < 80) leases.keepAlive(this.#randomLease());
    else if (roll < 83) leases.timeToLive(this.#randomLease());
    else if (roll < 87) kv.compact(this.#randomRevision(), random.oneIn(3));
    else if (roll < 92) kv.hash(random.oneIn(2) ? 0 : this.#randomRevision());
    else if (roll < 96 && watches.all.length < watchesMax) this.#watch();
    else if (roll < 97) watches.moveOne();
    else watches.requestProgress();
  }

  #put(): void {
    const { random, exchange, kv, keys } = this.#deps;
    const prevKv = random.oneIn(3);
    const padding = random.oneIn(30) ? this.#largeText() : '.'.repeat(random.oneIn(4) ? random.below(3000) : 0);
    const value = utf8(`v${exchange.number + 1}${padding}`);
    kv.put({ key: random.pick(keys), value, lease: this.#randomLease(), prevKv });
  }

  /** A long text that takes the codec many steps. */
  #largeText(): string {
    const { random } = this.#deps;
    return Array.from({ length: random.below(valueBytesMax / 20) }, () => `${random.below(30)}`.repeat(10)).join('');
  }

  #delete(): void {
    const { random, kv, deletesRanges } = this.#deps;
    const [key, rangeEnd] = this.#randomRange();
    kv.delete(key, deletesRanges || random.oneIn(20) ? rangeEnd : noBytes);
  }

  #txn(): void {
    const { random, exchange, kv, keys } = this.#deps;
    const [first, second, third] = random.shuffle([...keys]);
    const value = utf8(`v${exchange.number + 1}`);
    const put = (key = noBytes) => op('requestPut', { key, value, lease: this.#randomLease() });
    const remove = (key = noBytes) => op('requestDeleteRange', { key });
    const all = op('requestRange', { key: openEnd, rangeEnd: openEnd });
    const compare = random.oneIn(2)
      ? { target: CompareTarget.VERSION, targetUnion: { case: 'version' as const, value: BigInt(random.below(3)) } }
      : { target: CompareTarget.VALUE, targetUnion: { case: 'value' as const, value: utf8(`v${exchange.number}`) } };
    kv.txn({
      compare: [{ ...compare, result: CompareResult.EQUAL, key: first ?? noBytes }],
      success: [put(first), all, remove(second), put(third)],
      failure: random.oneIn(3) ? [all] : [remove(first), put(second), all],
    });
  }

  #grant(): void {
    const { random, exchange, leases } = this.#deps;
    const id = BigInt(100 + exchange.number);
    this.#leases.push(id);
    leases.grant(id, 1 + random.below(8));
  }

  /** Reads from `host`, or from any process if it is undefined. */
  range(host?: SimHost): void {
    const { random, kv } = this.#deps;
    const [key, rangeEnd] = this.#randomRange();
    const serializable = host === undefined && random.oneIn(4);
    const revision = random.oneIn(2) ? 0 : this.#randomRevision();
    kv.range({ key, rangeEnd, revision, limit: 0, serializable }, host);
  }

  #watch(): void {
    const { random, checker, watches } = this.#deps;
    const [key, rangeEnd] = this.#randomRange();
    const start = random.oneIn(2) ? 0 : 1 + random.below(checker.seenRevision + 1);
    watches.add(new WatchClient(checker, { key: keyText(key), end: endOf(rangeEnd), prevKv: random.oneIn(3) }, start));
  }

  /** Draws a revision. Some of them are compacted. */
  #randomRevision(): number {
    const { random, checker } = this.#deps;
    const oldest = random.oneIn(3) ? 1 : Math.min(checker.seenRevision, Math.max(1, checker.model.store.compacted));
    return oldest + random.below(checker.seenRevision - oldest + 1);
  }

  /** Draws a single key, or a key and all keys after it. */
  #randomRange(): [key: Uint8Array, rangeEnd: Uint8Array] {
    const { random, keys } = this.#deps;
    return [random.pick(keys), random.oneIn(3) ? openEnd : noBytes];
  }

  /** Draws a lease. Some of them have ended or never existed. */
  #randomLease(): bigint {
    const { random } = this.#deps;
    if (random.oneIn(2) || this.#leases.length === 0) return 0n;
    if (this.#leases.length > 3 && !random.oneIn(8)) this.#leases = this.#leases.slice(-3);
    return random.oneIn(30) ? 9n : random.pick(this.#leases);
  }
}

type Op<Case extends string, Value> = { readonly request: { readonly case: Case; readonly value: Value } };

export function op<Case extends string, Value>(name: Case, value: Value): Op<Case, Value> {
  return { request: { case: name, value } };
}
