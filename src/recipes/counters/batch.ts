/**
 * Combines one client's concurrent changes of a key into one conditional write.
 *
 * One batch is in flight at a time, and the calls that arrive meanwhile form the next. A batch is applied entirely or
 * not at all. It is sent again only after a conflict, so no call takes effect twice.
 */
import { setMaxListeners } from 'node:events';
import { checkMilliseconds } from '../../base/option-checks.js';
import { timerMsMax } from '../../base/timers/timer-limit.js';
import { type CallOptions, EtcdError, type Namespace, type Pair, type UpdateOptions } from '../../client/index.js';

export type Write = { readonly value: string } & UpdateOptions;

export interface Folded<Result> {
  /** One for each input. An error rejects only its own call. */
  readonly results: readonly (Result | Error)[];
  /** Undefined if the key stays as it is. */
  readonly write: Write | Promise<Write> | undefined;
}

export interface BatchedKey<Input, Result> {
  readonly etcd: Namespace;
  readonly key: string;
  /** Everything that `fold` depends on. Only calls with equal settings share a batch. */
  readonly settings: readonly unknown[];
  /** Applies the inputs in order. It is called again after a conflict. `options` are for any reads that it needs. */
  fold(old: Pair | undefined, inputs: readonly Input[], options: CallOptions): Folded<Result>;
}

interface Call<Input, Result> {
  readonly input: Input;
  readonly deadlineMs: number;
  /** Whether a write that includes this call may have been sent. */
  isSent: boolean;
  settle(result: Result | Error): void;
  fail(cause: unknown): void;
}

class Batch<Input, Result> {
  readonly #calls = new Set<Call<Input, Result>>();
  /** Aborts when all callers have left a batch that is in flight. */
  #abandoned: AbortController | undefined;

  add(input: Input, etcd: Namespace, { signal, timeoutMs = etcd.requestTimeoutMs }: CallOptions): Promise<Result> {
    return new Promise((resolve, reject) => {
      const leave = (reason: unknown) => {
        call.fail(reason);
        this.#calls.delete(call);
        if (this.#calls.size === 0) this.#abandoned?.abort();
      };
      const abort = () => leave(signal?.reason);
      const timeOut = () => {
        const { lastError: cause } = etcd;
        leave(EtcdError.of('contextDeadlineExceeded', { isOutcomeUnknown: call.isSent, ...(cause && { cause }) }));
      };
      const timer = timeoutMs === 0 || timeoutMs > timerMsMax ? undefined : setTimeout(timeOut, timeoutMs);
      const end = (finish: () => void) => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', abort);
        finish();
      };
      const call: Call<Input, Result> = {
        input,
        deadlineMs: performance.now() + (timeoutMs || Number.POSITIVE_INFINITY),
        isSent: false,
        settle: (result) => end(() => (result instanceof Error ? reject(result) : resolve(result))),
        fail: (cause) => end(() => reject(cause)),
      };
      this.#calls.add(call);
      if (signal !== undefined) setMaxListeners(0, signal);
      signal?.addEventListener('abort', abort);
    });
  }

  async send({ etcd, key, fold }: BatchedKey<Input, Result>, options: CallOptions): Promise<void> {
    if (this.#calls.size === 0) return;
    this.#abandoned = new AbortController();
    let calls: Call<Input, Result>[] = [];
    let results: Folded<Result>['results'] = [];
    const callOptions = { ...options, signal: this.#abandoned.signal };
    const plan = async (old: Pair | undefined) => {
      calls = [...this.#calls];
      const folded = fold(
        old,
        calls.map(({ input }) => input),
        callOptions,
      );
      results = folded.results;
      for (const call of calls) call.isSent = folded.write !== undefined;
      if (folded.write === undefined) return undefined;
      const { value, ...leaseOptions } = await folded.write;
      return etcd.planUpdate(key, old, value, leaseOptions);
    };
    try {
      const firstDeadlineMs = this.#calls
        .values()
        .reduce((ms, call) => Math.min(ms, call.deadlineMs), Number.POSITIVE_INFINITY);
      await etcd.rewrite(key, plan, callOptions, (firstDeadlineMs - performance.now()) / 2);
      for (const [at, call] of calls.entries()) call.settle(results[at] as Result | Error);
    } catch (cause) {
      for (const call of this.#calls) call.fail(cause);
    }
  }
}

/** For each client, the batch that new calls join. An entry exists only while a batch gathers or is in flight. */
const gathering = new WeakMap<object, Map<string, { next: Batch<unknown, unknown> | undefined }>>();

/** Adds a call to the next batch of its key, and resolves to its result once the batch is committed. */
export async function batched<Input, Result>(
  target: BatchedKey<Input, Result>,
  input: Input,
  options: CallOptions,
): Promise<Result> {
  const { etcd, key, settings } = target;
  const { endpoint, requireLeader, token, headers } = options;
  options.signal?.throwIfAborted();
  checkMilliseconds('timeoutMs', options.timeoutMs ?? 0);
  // Each call has its own timeout, and a batch lasts until the last of its calls leaves.
  const shared = { endpoint, requireLeader, token, headers, timeoutMs: 0 };
  const id = JSON.stringify([etcd.at(key).id, settings, shared]);
  const queues = gathering.get(etcd.clientId) ?? new Map();
  gathering.set(etcd.clientId, queues);
  const isIdle = !queues.has(id);
  const queue: { next: Batch<Input, Result> | undefined } = queues.get(id) ?? { next: undefined };
  queues.set(id, queue);
  queue.next ??= new Batch();
  const drain = async () => {
    for (let batch = queue.next; batch !== undefined; batch = queue.next) {
      queue.next = undefined;
      await batch.send(target, shared);
    }
    queues.delete(id);
  };
  // Let the other calls of this tick join the first batch.
  if (isIdle) queueMicrotask(() => void drain());
  return queue.next.add(input, etcd, options);
}
