/**
 * Runs bcrypt outside the main thread, one password at a time. Clients take turns, and each may have only a few passwords
 * waiting, so a client that floods the member with wrong passwords delays nobody else for long.
 *
 * A flood is checked in a thread with the lowest priority, so that it slows down only logins. Other passwords have the
 * usual priority: with the lowest, each takes ten seconds on a busy machine, and programs that start together would not
 * get in.
 */
import { Worker } from 'node:worker_threads';
import type { PasswordCall, Passwords } from '../auth/passwords.js';
import { nativeFault } from '../disk/native-packages.js';
import type { PasswordTask, Priority } from './password-worker.js';

/** Source: bcrypt in Go. A cost of 10 takes some 50 ms. */
export const bcryptCosts = { min: 4, max: 31, default: 10 };
/** A client that waits for more passwords than this is refused. */
const waitingMax = 100;
/** A client with this many is a flood even if its passwords are right. */
const floodMin = waitingMax / 2;
const validHash = /^\$2[abxy]\$\d\d\$[./\w]{53}$/;

interface Waiting {
  readonly call: PasswordCall;
  readonly task: PasswordTask;
  readonly done: (result: string | boolean) => void;
}

export class BcryptPasswords implements Passwords {
  readonly #cost: number;
  /** Called in the event of every result, to let the server act on it. */
  readonly #onResult: () => void;
  /** Clients with waiting passwords. The first one is next. */
  readonly #clients = new Map<string, Waiting[]>();
  readonly #threads = new Map<Priority, Worker>();
  #current: Waiting | undefined;
  #wasLastWrong = false;
  /** The hash of no password, for users who do not exist or have no valid hash. */
  readonly #decoy: string;

  /** Throws if bcrypt cannot be loaded. Otherwise its thread would fail at the first password, and end the member. */
  constructor(cost: number, onResult: () => void) {
    const fault = nativeFault('@node-rs/bcrypt');
    if (fault !== undefined) throw new Error(fault);
    this.#cost = cost;
    this.#decoy = `$2a$${String(cost).padStart(2, '0')}$${'.'.repeat(53)}`;
    this.#onResult = onResult;
  }

  /** Number of passwords that are being hashed or checked, or wait for it. */
  get waiting(): number {
    let count = this.#current === undefined ? 0 : 1;
    for (const queue of this.#clients.values()) count += queue.length;
    return count;
  }

  hash(call: PasswordCall, password: string, done: (hash: string | undefined) => void): void {
    const task = { kind: 'hash', password, cost: this.#cost } as const;
    if (!this.#add({ call, task, done: (hash) => done(String(hash)) })) done(undefined);
  }

  check(call: PasswordCall, password: string, hash = '', done: (right: boolean | undefined) => void): void {
    const task = { kind: 'check', password, hash: validHash.test(hash) ? hash : this.#decoy } as const;
    if (!this.#add({ call, task, done: (right) => done(right === true) })) done(undefined);
  }

  async close(): Promise<void> {
    this.#clients.clear();
    this.#current = undefined;
    await Promise.all([...this.#threads.values()].map((thread) => thread.terminate()));
  }

  /** Returns false if the client has too many passwords waiting. */
  #add(waiting: Waiting): boolean {
    const { peer } = waiting.call;
    // All connections of one host count as one client.
    const client = peer.slice(0, Math.max(0, peer.lastIndexOf(':')));
    let queue = this.#clients.get(client) ?? [];
    if (queue.length >= waitingMax) queue = queue.filter(({ call }) => !call.ended);
    if (queue.length >= waitingMax) return false;
    queue.push(waiting);
    this.#clients.set(client, queue);
    this.#next();
    return true;
  }

  #next(): void {
    if (this.#current !== undefined) return;
    let isFlood = false;
    for (const [client, queue] of this.#clients) {
      this.#clients.delete(client);
      const first = queue.findIndex(({ call }) => !call.ended);
      if (first < 0) continue;
      this.#current = queue[first];
      const rest = queue.slice(first + 1);
      // The client's next password waits until the others had their turn.
      if (rest.length > 0) this.#clients.set(client, rest);
      isFlood = rest.length >= floodMin || (this.#wasLastWrong && this.#clients.size > 0);
      break;
    }
    if (this.#current === undefined) return;
    this.#thread(isFlood ? 'lowest' : 'usual').postMessage(this.#current.task);
  }

  #thread(priority: Priority): Worker {
    const started = this.#threads.get(priority);
    if (started !== undefined) return started;
    // The path also holds for the bundle, which lies in the folder next to this one. Some flags of Node that a program
    // may have been started with, such as --input-type, would make the thread fail.
    const worker = new Worker(new URL('../host/password-worker.js', import.meta.url), {
      execArgv: [],
      workerData: priority,
    });
    worker.unref();
    worker.on('message', (result: string | boolean) => {
      const current = this.#current;
      this.#current = undefined;
      this.#wasLastWrong = result === false;
      this.#next();
      current?.done(result);
      this.#onResult();
    });
    this.#threads.set(priority, worker);
    return worker;
  }
}
