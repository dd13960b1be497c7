/**
 * Gives tasks to workers. One process does it at a time, but nothing depends on that: a task has one claim at most, and
 * that belongs to the lease of a worker that lives.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Change, Mirror, Namespace } from '../../client/index.js';
import { type Assignment, Assignments } from './assignments.js';
import { inboxKey, taskRefs } from './task-keys.js';

/** Transactions that are under way at a time. */
const sendingMax = 64;
/** A member that still believes in a dead leader answers late. The conditions make it safe to try again before that. */
const timeoutMs = 2_000;
/** After a refusal. By then, the board usually shows the reason. */
const pauseMs = 100;

export class Dispatcher {
  readonly #keys: Namespace;
  readonly #signal: AbortSignal;
  readonly #board: Mirror;
  readonly #plan = new Assignments();
  #sending = 0;

  /** It works until the signal is aborted. */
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
        // A key with a further slash belongs to a longer name.
        if (!name.includes('/')) this.#plan.offer(name, Number(pair?.text() ?? 0));
        break;
    }
    // All that is known at this moment should be learned first.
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
