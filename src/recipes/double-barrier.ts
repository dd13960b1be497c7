/** Double barriers: a group starts together and finishes together. */

import { randomUUID } from 'node:crypto';
import { checkLimits, checkNoOptions } from '../base/call-options.js';
import { childOf } from '../base/keys/lock-keys.js';
import { anySignal } from '../base/timers/any-signal.js';
import {
  type Acquired,
  type CallOptions,
  type Limits,
  LockEndedError,
  LockHandle,
  type LockOptions,
  type Namespace,
  retry,
  signalOf,
  untilChanged,
  untilDeleted,
  WaitQueue,
  type WaitQueueEntry,
} from '../client/index.js';
import { markTimeoutAmbiguous, withErrorContext } from './error-context.js';
import { checkedName } from './names.js';
import { RestoreListener } from './restore-listener.js';

/** A barrier that a fixed number of participants enter and leave together, as returned by `doubleBarrier`. */
export interface DoubleBarrier {
  /** Resolves when `size` participants have entered. Rejects with `BarrierFullError` if the barrier is already full. */
  enter(options?: LockOptions): Promise<BarrierEntry>;
}

/** More participants tried to enter a `DoubleBarrier` than its size allows. */
export class BarrierFullError extends Error {
  override readonly name = 'BarrierFull';
}

/**
 * A participant that has entered a `DoubleBarrier`. A participant that dies or releases its entry counts as having
 * left.
 */
export class BarrierEntry extends LockHandle {
  readonly #group: Group;
  readonly #restore: RestoreListener;

  constructor(acquired: Acquired, group: Group) {
    super(acquired);
    this.#group = group;
    this.#restore = new RestoreListener(group.etcd);
  }

  /**
   * Leaves the barrier, and resolves when all the other participants have left too. Rejects with `HistoryResetError` if
   * the cluster has been restored from a backup since the participants entered.
   */
  async leave(limits: Limits = {}): Promise<void> {
    checkLimits(limits);
    const restored = this.#restore.signal;
    restored.throwIfAborted();
    await withErrorContext(this.#group.what, markTimeoutAmbiguous(this.#leave(anySignal(restored, signalOf(limits)))));
  }

  /** Leaves without waiting for the others. */
  override release(options?: CallOptions): Promise<void> {
    this.#restore[Symbol.dispose]();
    return super.release(options);
  }

  /** Waits for the whole group to leave. As in the Go client, the first participant to enter leaves last. */
  async #leave(signal: AbortSignal | undefined): Promise<void> {
    for (;;) {
      const { keys, revision } = await this.#group.members(signal);
      const [first] = keys;
      const last = keys.at(-1);
      const isFirst = first?.createRevision === this.entry.revision;
      if (last === undefined || (isFirst && keys.length === 1)) {
        await this.#group.end(signal);
        return this.release({ signal });
      }
      if (!isFirst) await super.release({ signal });
      const awaited = isFirst ? last : (first ?? last);
      await untilDeleted(this.#group.etcd, { ...awaited, revision }, signal);
    }
  }
}

/** The participants that entered before the barrier opened. */
class Group {
  readonly etcd: Namespace;
  readonly what: string;
  readonly #name: string;
  readonly #size: number;
  /** The revision at which the barrier opened. Later participants belong to the next group. */
  #openedRevision = 0;

  constructor(etcd: Namespace, name: string, size: number) {
    this.etcd = etcd;
    this.what = `double barrier '${name}'`;
    this.#name = name;
    this.#size = size;
  }

  get #readyKey(): string {
    return `${this.#name}/ready`;
  }

  /** Resolves when the group is complete. */
  async gather(entry: WaitQueueEntry, signal: AbortSignal): Promise<void> {
    const { keys } = await this.members(signal, entry.revision);
    if (keys.length > this.#size) throw new BarrierFullError(`${this.what} is full: ${this.#size} others have entered`);
    const opened = keys.length === this.#size ? await this.#openIfComplete(entry, signal) : undefined;
    this.#openedRevision = opened ?? (await this.#untilOpened(entry.revision, signal));
  }

  /**
   * Returns the revision at which the barrier opened, or undefined if the group is no longer complete.
   *
   * Everyone who has entered passes when the barrier opens, so all of them must have been counted together. Otherwise
   * two of three could give up after the count, and a newcomer would pass with one other.
   */
  async #openIfComplete(entry: WaitQueueEntry, signal: AbortSignal): Promise<number | undefined> {
    for (let countedRevision = entry.revision; ;) {
      const opened = await this.#open(entry, countedRevision, signal);
      if (opened !== undefined) return opened;
      const { keys, revision } = await this.members(signal, Number.POSITIVE_INFINITY);
      if (keys.length < this.#size) return undefined;
      countedRevision = revision;
    }
  }

  /**
   * Opens the barrier, unless someone has entered after `countedRevision`. The other conditions stop a delayed duplicate
   * of this write from opening it for the next group.
   */
  async #open(entry: WaitQueueEntry, countedRevision: number, signal: AbortSignal): Promise<number | undefined> {
    const { etcd } = this;
    const ready = etcd.at(this.#readyKey);
    const isClosed = ready.modRevision.lessThan(entry.revision);
    const hasNoNewcomer = etcd.at({ prefix: `${this.#name}/waiters/` }).createRevision.lessThan(countedRevision + 1);
    const txn = etcd
      .txn()
      .if(entry.exists, isClosed, hasNoNewcomer)
      .then(ready.put(''))
      .else(ready.get(), etcd.at(entry.key).get());
    const done = await markTimeoutAmbiguous(retry(() => txn.commit({ signal }), signal));
    if (done.succeeded) return done.revision;
    const [opened, own] = done.results;
    if (opened !== undefined && opened.modRevision >= entry.revision) return opened.modRevision;
    if (own?.createRevision !== entry.revision) throw new LockEndedError('lost', `'${entry.key}' was deleted`);
    return undefined;
  }

  async #untilOpened(after: number, signal: AbortSignal): Promise<number> {
    for (let revision = after; ;) {
      const change = await untilChanged(this.etcd, this.#readyKey, { revision: revision + 1, only: 'put', signal });
      if (change !== undefined) return change.revision;
      const { pairs, ...now } = await retry(() => this.etcd.list(this.#readyKey, { signal }), signal);
      if (pairs[0] !== undefined && pairs[0].modRevision > after) return pairs[0].modRevision;
      revision = now.revision;
    }
  }

  async members(signal: AbortSignal | undefined, maxCreateRevision = this.#openedRevision) {
    const options = { sortBy: 'createRevision', keysOnly: true, maxCreateRevision, signal } as const;
    const prefix = `${this.#name}/waiters/`;
    const { pairs, revision } = await retry(() => this.etcd.list({ prefix }, options), signal);
    // Skip the keys of a nested barrier that is named after this prefix.
    const members = pairs.filter(({ key }) => childOf(prefix)(key) && key !== `${prefix}ready`);
    const keys = members.map(({ keyBytes: key, createRevision }) => ({ key, createRevision }));
    return { keys, revision };
  }

  /** Deletes the `ready` key, unless it already belongs to the next group. */
  async end(signal: AbortSignal | undefined): Promise<void> {
    const ready = this.etcd.at(this.#readyKey);
    const txn = this.etcd
      .txn()
      .if(ready.modRevision.lessThan(this.#openedRevision + 1))
      .then(ready.delete());
    await retry(() => txn.commit({ signal }), signal);
  }
}

/**
 * Returns a double barrier, which lets `size` participants start together and finish together:
 *
 *     const entered = await doubleBarrier(etcd, 'benchmark', 3).enter();
 *     await measure();
 *     await entered.leave();
 *
 * It is compatible with Go clients that use `recipe.NewDoubleBarrier` with the same name and size.
 */
export function doubleBarrier(etcd: Namespace, name: string, size: number): DoubleBarrier;
export function doubleBarrier(etcd: Namespace, name: string, size: number, unexpected: object = {}): DoubleBarrier {
  checkNoOptions(unexpected);
  checkedName(name, 'the name of a double barrier');
  if (!Number.isInteger(size) || size < 1)
    throw new RangeError(`double barrier '${name}': the size must be a whole number of at least 1, not ${size}`);
  return {
    async enter(options = {}) {
      const group = new Group(etcd, name, size);
      const waitQueue = new WaitQueue(etcd, name, { key: `${name}/waiters/${randomUUID()}` });
      const gathered = waitQueue.wait('', options, (entry, signal) => group.gather(entry, signal));
      return new BarrierEntry(await withErrorContext(group.what, gathered), group);
    },
  };
}
