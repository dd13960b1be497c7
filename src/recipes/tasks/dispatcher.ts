/**
 * Assigns tasks to workers. Normally only one process dispatches, but several would be safe: a task has at most one
 * claim, which is attached to a live worker's lease.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Change, Mirror, Namespace } from '../../client/index.js';
import { firstSuspectAttempt } from '../suspects.js';
import { type Assignment, Assignments } from './assignments.js';
import { inboxKey, taskRefs } from './task-keys.js';

/** The maximum number of transactions in flight. */
const inFlightMax = 64;
/** The timeout of a claim. It is short, because a member with a dead leader responds late, and retrying is safe. */
const claimTimeoutMs = 2_000;
/** The pause after a failed claim, which lets the mirror catch up. */
const pauseMs = 100;
/** The interval at which assigning is tried again, because the isolation of a suspect also ends with time. */
const reassignIntervalMs = 5_000;

export class Dispatcher {
  readonly #keys: Namespace;
  readonly #signal: AbortSignal;
  /** A task that has had this many attempts is a suspect, because only the loss of its worker repeats a task. */
  readonly #suspectTries: number;
  readonly #mirror: Mirror;
  readonly #plan = new Assignments();
  /** The revisions of accepted claims that the mirror has not reached yet. A reload of the mirror may skip a claim. */
  readonly #claimRevisions = new Map<string, number>();
  #inFlight = 0;

  /** The dispatcher runs until the signal aborts. */
  constructor(keys: Namespace, attemptsMax: number, signal: AbortSignal) {
    this.#suspectTries = firstSuspectAttempt(attemptsMax) - 1;
    this.#keys = keys;
    this.#signal = signal;
    this.#mirror = keys.namespace('board/').mirror({ prefix: '' }, { signal });
    this.#mirror.on('change', (change) => this.#onChange(change));
  }

  /** Dispatches until the signal aborts or the tasks cannot be read, and then rejects. */
  async run(): Promise<never> {
    await this.#mirror.ready;
    const timer = setInterval(() => this.#assign(), reassignIntervalMs).unref();
    const [cause] = await once(this.#mirror, 'error', { signal: this.#signal }).finally(() => clearInterval(timer));
    throw cause;
  }

  #onChange({ key, pair }: Change): void {
    const slash = key.indexOf('/');
    const name = key.slice(slash + 1);
    switch (key.slice(0, slash)) {
      case 'tasks':
        if (pair === undefined) this.#plan.remove(name);
        else this.#plan.enqueue(name);
        break;
      case 'claims':
        if (pair === undefined) this.#plan.release(name, this.#mirror.has(`tasks/${name}`));
        else this.#plan.claim({ task: name, worker: pair.text() });
        break;
      case 'workers':
        // A key with a further slash belongs to a nested task pool.
        if (!name.includes('/')) this.#plan.setSlots(name, Number(pair?.text() ?? 0));
        break;
    }
    // Defer assigning until the whole batch of changes has been processed.
    setImmediate(() => this.#assign());
  }

  #assign(): void {
    for (const [task, revision] of this.#claimRevisions) {
      if (revision > this.#mirror.revision) continue;
      this.#claimRevisions.delete(task);
      this.#releaseIfUnclaimed(task);
    }
    while (this.#inFlight < inFlightMax && !this.#signal.aborted) {
      const assignment = this.#plan.next();
      if (assignment === undefined) return;
      this.#inFlight++;
      void this.#send(assignment);
    }
  }

  async #send(assignment: Assignment): Promise<void> {
    const { task } = assignment;
    const revision = await this.#claim(assignment).catch(() => undefined);
    this.#inFlight--;
    if (revision === undefined) {
      await sleep(pauseMs, undefined, { signal: this.#signal }).catch(() => {});
      this.#releaseIfUnclaimed(task);
    } else this.#claimRevisions.set(task, revision);
    this.#assign();
  }

  #releaseIfUnclaimed(task: string): void {
    if (!this.#mirror.has(`claims/${task}`)) this.#plan.release(task, this.#mirror.has(`tasks/${task}`));
  }

  /**
   * Writes a claim and resolves to its revision. Undefined if the task is taken or deleted, turns out to be a suspect,
   * or the worker has left.
   */
  async #claim({ task: id, worker }: Assignment): Promise<number | undefined> {
    const lease = this.#mirror.get(`workers/${worker}`)?.lease;
    if (lease === undefined) return undefined;
    const { task, claim, tries } = taskRefs(this.#keys, id);
    const slots = this.#keys.at(`board/workers/${worker}`);
    const inbox = this.#keys.at(inboxKey(worker, id));
    const txn = this.#keys
      .txn()
      .if(task.version.greaterThan(0), claim.version.equals(0), slots.lease.equals(lease), slots.value.notEquals('0'))
      .if(...(this.#plan.isSuspect(id) ? [] : [tries.version.lessThan(this.#suspectTries)]))
      .then(claim.put(worker, { lease }), inbox.put('', { lease }), tries.put(''))
      .else(tries.get());
    const done = await txn.commit({ signal: this.#signal, timeoutMs: claimTimeoutMs });
    if (done.succeeded) return done.revision;
    const isSuspect = (done.results[0]?.version ?? 0) >= this.#suspectTries;
    if (isSuspect && this.#mirror.has(`tasks/${id}`)) this.#plan.suspect(id);
    return undefined;
  }
}
