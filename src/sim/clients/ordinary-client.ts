/**
 * A client with a realistic access pattern. `src/server/fixtures` decides what it does; this module sends the requests
 * to the members.
 *
 * It has hundreds to thousands of keys with realistic names, so that pages of the index are split, merged and
 * compacted. Some of these keys are passed to the random client too.
 */
import { noBytes } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import {
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { type Action, type Condition, type Operation, put, type Range } from '../../server/fixtures/action.js';
import { batched, txnOperationsMax } from '../../server/fixtures/batched.js';
import { keyNames, nameKinds } from '../../server/fixtures/key-names.js';
import { ordinaryUse } from '../../server/fixtures/ordinary-use.js';
import { valuesOf } from '../../server/fixtures/workloads.js';
import { type ClientDeps, op } from './random-client.js';

export const isOrdinary = (seed: number): boolean => seed % 8 === 0;

/** Larger sizes for runs with this client. At the minimum, compactions never finish, and files number thousands. */
export const ordinaryOptions = { compactionBatchLimit: 200, blockBytes: 1024, fileBytes: 32_768 };

/** Limits on the workload. Higher ones slow the runs down without finding more bugs. */
const usage = { actions: Number.POSITIVE_INFINITY, keysMax: 3000, valueBytesMax: 100 };
const everything = { key: Uint8Array.of(0), end: Uint8Array.of(0) };
/** Other clients use lower lease ids. */
const firstLease = 1_000_000;

export class OrdinaryClient {
  readonly #deps: ClientDeps;
  readonly #random: Random;
  readonly #actions: Generator<Action>;
  readonly #sendsOneIn: number;
  readonly #burst: number;
  readonly #sharedKeys: Uint8Array[];
  #remaining: number;

  constructor(deps: ClientDeps, sharedKeys: Uint8Array[]) {
    this.#deps = deps;
    this.#sharedKeys = sharedKeys;
    this.#random = deps.random.fork();
    this.#actions = batched(actionsOf(this.#random), this.#random.pick([1, 20, 100, txnOperationsMax]));
    this.#sendsOneIn = this.#random.pick([1, 1, 10]);
    this.#burst = this.#random.pick([30, 200]);
    this.#remaining = 400 + this.#random.below(800);
  }

  /** Sends a burst of requests, or skips this step at random. */
  step(): void {
    if (this.#deps.exchange.hosts.length === 0 || !this.#random.oneIn(this.#sendsOneIn)) return;
    for (let times = this.#random.below(this.#burst); times > 0 && this.#remaining > 0; times--, this.#remaining--)
      this.#send(this.#actions.next().value);
  }

  #send(action: Action): void {
    const { kv, leases, checker } = this.#deps;
    switch (action.kind) {
      case 'put':
        this.#shareKey(action.key);
        return kv.put(putOf(action));
      case 'delete':
        return kv.delete(action.key, action.end ?? noBytes);
      case 'range':
        return kv.range({ ...rangeOf(action), revision: 0, limit: action.limit, serializable: this.#random.oneIn(4) });
      case 'txn':
        for (const operation of action.success) this.#shareKey(operation.key);
        return kv.txn({
          compare: action.conditions.map(compareOf),
          success: action.success.map(opOf),
          failure: action.failure.map(opOf),
        });
      case 'grant':
        // Leases are short, because a run ends only when all leases have ended.
        return leases.grant(leaseOf(action.lease), 2 + (action.ttlSeconds % 7));
      case 'keepAlive':
        return leases.keepAlive(leaseOf(action.lease));
      case 'revoke':
        return leases.revoke(leaseOf(action.lease));
      case 'compact':
        return kv.compact(Math.max(1, checker.seenRevision - action.behind), false);
    }
  }

  #shareKey(key: Uint8Array): void {
    if (this.#random.oneIn(20)) this.#sharedKeys[this.#random.below(this.#sharedKeys.length)] = key;
  }
}

/**
 * First writes some directories from their first key to their last, and deletes some of them again. Ordinary use
 * follows.
 */
function* actionsOf(random: Random): Generator<Action> {
  const value = valuesOf(random, usage.valueBytesMax);
  for (let directories = 2 + random.below(10); directories > 0; directories--) {
    // Most directories have numbered keys.
    const name = keyNames[random.oneIn(2) ? 'paddedCounter' : random.pick(nameKinds)](random);
    for (let n = 0, keys = 300 + random.below(600); n < keys; n++) yield put(name(n), value());
    if (random.oneIn(3)) yield { kind: 'delete', ...everything };
    if (random.oneIn(3)) yield { kind: 'compact', behind: random.below(5) };
  }
  yield* ordinaryUse(random, usage);
}

const leaseOf = (lease: number) => (lease === 0 ? 0n : BigInt(firstLease + lease));
const putOf = ({ key, value, lease }: Operation & { kind: 'put' }) => ({ key, value, lease: leaseOf(lease) });
const rangeOf = ({ key, end = noBytes }: Omit<Range, 'kind' | 'limit'>) => ({ key, rangeEnd: end });

function opOf(operation: Operation) {
  if (operation.kind === 'put') return op('requestPut', putOf(operation));
  if (operation.kind === 'delete') return op('requestDeleteRange', rangeOf(operation));
  return op('requestRange', rangeOf(operation));
}

function compareOf({ key, version }: Condition) {
  const targetUnion = { case: 'version' as const, value: BigInt(version) };
  return { target: CompareTarget.VERSION, targetUnion, result: CompareResult.EQUAL, key };
}
