/**
 * Assigns tasks to workers. Normally only one process dispatches, but several would be safe: a task has at most one
 * claim, which is attached to a live worker's lease.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Change, Mirror, Namespace } from '../../client/index.js';
import { type Assignment, Assignments } from './assignments.js';
import { inboxKey, taskRefs } from './task-keys.js';

/** The maximum number of transactions in flight. */
const sendingMax = 64;
/**
 * Short, because a member that still follows a dead leader responds late. Claims are conditional, so retrying is safe.
 */
const timeoutMs = 2_000;
/** The pause after a failed claim, which lets the mirror catch up. */
const pauseMs = 100;

export class Dispatcher {
  readonly #keys: Namespace;
  readonly #signal: AbortSignal;
  readonly #board: Mirror;
  readonly #plan = new Assignments();
  #sending = 0;

  /** The dispatcher runs until the signal aborts. */
  constructor(keys: Namespace, signal: AbortSignal) {
    this.#keys = keys;
    this.#signal = signal;
    this.#board = keys.namespace('board/').mirror({ prefix: '' }, { signal });
    this.#board.on('change', (change) => this.#learn(change));
  }

  /** Rejects when the signal is aborted, or if the tasks cannot be read. */
  async run(): Promise<never> {
    await this.#board.ready;
    const [cause] = await once(this.#board, 'error', { signal: this.#signal });
    throw cause;
  }

  #learn({ key, pair }: Change): void {
    const slash = key.indexOf('/');
    const name = key.slice(slash + 1);
    switch (key.slice(0, slash)) {
      case 'tasks':
        if (pair === undefined) this.#plan.end(name);
        else this.#plan.wait(name);
        break;
      case 'claims':
        if (pair === undefined) this.#plan.release(name, this.#board.has(`tasks/${name}`));
        else this.#plan.claim({ task: name, worker: pair.text() });
        break;
      case 'workers':
        // A key with a further slash belongs to a nested task pool.
        if (!name.includes('/')) this.#plan.offer(name, Number(pair?.text() ?? 0));
        break;
    }
    // Defer assigning until the whole batch of changes has been processed.
    setImmediate(() => this.#assign());
  }

  #assign(): void {
    while (this.#sending < sendingMax && !this.#signal.aborted) {
      const assignment = this.#plan.next();
      if (assignment === undefined) return;
      this.#sending++;
      void this.#send(assignment);
    }
  }

  async #send(assignment: Assignment): Promise<void> {
    const { task } = assignment;
    const isAccepted = await this.#claim(assignment).catch(() => false);
    this.#sending--;
    if (!isAccepted) {
      await sleep(pauseMs, undefined, { signal: this.#signal }).catch(() => {});
      if (!this.#board.has(`claims/${task}`)) this.#plan.release(task, this.#board.has(`tasks/${task}`));
    }
    this.#assign();
  }

  /** Resolves to false if the task or the worker is gone, or somebody else has the task. */
  async #claim({ task: id, worker }: Assignment): Promise<boolean> {
    const lease = this.#board.get(`workers/${worker}`)?.lease;
    if (lease === undefined) return false;
    const { task, claim, tries } = taskRefs(this.#keys, id);
    const offer = this.#keys.at(`board/workers/${worker}`);
    const inbox = this.#keys.at(inboxKey(worker, id));
    const txn = this.#keys
      .txn()
      .if(task.version.greaterThan(0), claim.version.equals(0), offer.lease.equals(lease))
      .then(claim.put(worker, { lease }), inbox.put('', { lease }), tries.put(''));
    return (await txn.commit({ signal: this.#signal, timeoutMs })).succeeded;
  }
}
