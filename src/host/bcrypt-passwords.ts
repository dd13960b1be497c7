/**
 * Runs bcrypt in worker threads. Client hosts are served round-robin, so a host that floods the member with wrong
 * passwords delays the others by about one check.
 *
 * Replicas of a client often log in together with one password, so a successful check resolves all identical ones.
 */

import { createHash } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { PasswordCall, Passwords } from '../auth/passwords.js';
import { unlimitedPlan } from '../base/memory-plan.js';
import { hostOfPeer } from '../base/metrics/usage.js';
import { checkNativePackage } from '../disk/os/native-packages.js';
import { bcryptCosts, canonicalHash } from './bcrypt-hash.js';
import type { PasswordTask } from './password-worker.js';
import { canReserveFreely } from './process/process-stats.js';

/** The limit on the total weight queued by all hosts. A request weighs 1, plus 1 per KiB. */
const queueWeightMax = 5000;
/** A host with fewer queued requests than this is never rejected. */
const hostShareMin = 20;
/** Another thread starts for every this many queued passwords. */
const queuedPerThread = 4;

interface QueuedTask {
  readonly call: PasswordCall;
  readonly task: PasswordTask;
  /** A digest that identifies a password and hash pair. Comparing digests reveals nothing about either. */
  readonly digest: string;
  readonly weight: number;
  readonly done: (result: string | boolean) => void;
}

interface ClientHost {
  readonly name: string;
  queue: QueuedTask[];
  weight: number;
  running: number;
}

export class BcryptPasswords implements Passwords {
  readonly #cost: number;
  readonly #threadsMax: number;
  /** Called after each result, so that the server can act on it. */
  readonly #onResult: () => void;
  /** Hosts with queued or running requests, in round-robin order. */
  readonly #hosts = new Map<string, ClientHost>();
  readonly #threads = new Set<Worker>();
  #idle: Worker | undefined;
  #isPrepared = false;
  #weight = 0;
  /** A hash that matches no password. It is used for unknown users and for users without a valid hash. */
  readonly #dummyHash: string;

  /** Throws if bcrypt cannot be loaded. Otherwise the worker would crash the member at the first password. */
  constructor(cost: number, onResult: () => void, threadsMax = unlimitedPlan.passwordThreads) {
    const error = checkNativePackage('@node-rs/bcrypt');
    if (error !== undefined) throw new Error(error);
    this.#cost = cost;
    this.#threadsMax = Math.max(2, Math.min(threadsMax, availableParallelism() - 1));
    this.#dummyHash = `$2a$${String(cost).padStart(2, '0')}$${'.'.repeat(53)}`;
    this.#onResult = onResult;
  }

  /** The number of passwords that are queued, or are being hashed or checked. */
  get pendingCount(): number {
    return [...this.#hosts.values()].reduce((count, { queue, running }) => count + queue.length + running, 0);
  }

  /** Starts a thread in advance. A failure is ignored, because the first password, if any, starts its own thread. */
  prepare(): void {
    if (this.#isPrepared || this.#threads.size > 0) return;
    this.#isPrepared = true;
    // V8 ends the process if it cannot reserve the thread's memory.
    if (!canReserveFreely()) return;
    try {
      const thread = this.#startThread();
      const forget = () => {
        if (this.#idle !== thread) return;
        this.#idle = undefined;
        this.#threads.delete(thread);
      };
      this.#idle = thread.once('error', forget).once('exit', forget);
    } catch {
      // The system has no thread to spare.
    }
  }

  hash(call: PasswordCall, password: string, done: (hash: string | undefined) => void, oldHash = ''): void {
    const canonical = canonicalHash(oldHash);
    // A client may have stored a hash of any cost, and checking that could take hours.
    const isCheckable = Number(canonical?.slice(4, 6)) <= Math.max(this.#cost, bcryptCosts.default);
    const task = { kind: 'hash', password, cost: this.#cost, oldHash: isCheckable ? canonical : undefined } as const;
    if (!this.#add(call, task, (hash) => done(String(hash)))) done(undefined);
  }

  check(call: PasswordCall, password: string, hash = '', done: (isMatch: boolean | undefined) => void): void {
    const task = { kind: 'check', password, hash: canonicalHash(hash) ?? this.#dummyHash } as const;
    if (!this.#add(call, task, (isMatch) => done(isMatch === true))) done(undefined);
  }

  async close(): Promise<void> {
    this.#isPrepared = true;
    this.#hosts.clear();
    await Promise.all([...this.#threads].map((thread) => thread.removeAllListeners('message').terminate()));
  }

  /** Queues a task. Returns false if the queue is full and this host has used up its share. */
  #add(call: PasswordCall, task: PasswordTask, done: QueuedTask['done']): boolean {
    const name = hostOfPeer(call.peer);
    const host = this.#hosts.get(name) ?? { name, queue: [], weight: 0, running: 0 };
    const weight = 1 + Math.floor((call.requestBytes ?? task.password.length) / 1024);
    const share = Math.max(hostShareMin, queueWeightMax / (2 * Math.max(1, this.#hosts.size)));
    if (this.#weight >= queueWeightMax && host.weight + weight > share) return false;
    const digest =
      task.kind === 'check'
        ? createHash('sha256')
            .update(task.hash + task.password)
            .digest('base64')
        : '';
    host.queue.push({ call, task, digest, weight, done });
    this.#addWeight(host, weight);
    this.#hosts.set(name, host);
    this.#dispatch();
    return true;
  }

  #addWeight(host: ClientHost, weight: number): void {
    host.weight += weight;
    this.#weight += weight;
  }

  #dispatch(): void {
    for (const host of this.#hosts.values()) {
      const { size } = this.#threads;
      if (this.#idle === undefined && (size >= this.#threadsMax || this.#weight < size * queuedPerThread)) return;
      const next = host.queue.shift();
      if (next === undefined) continue;
      this.#addWeight(host, -next.weight);
      host.running++;
      this.#hosts.delete(host.name);
      this.#hosts.set(host.name, host);
      // Remove the listener from `prepare` that ignores errors, because a request now depends on this thread.
      const thread = this.#idle?.removeAllListeners('error') ?? this.#startThread();
      this.#idle = undefined;
      thread.once('message', (result) => this.#onTaskDone(thread, host, next, result)).postMessage(next.task);
    }
  }

  #onTaskDone(thread: Worker, host: ClientHost, checked: QueuedTask, result: string | boolean): void {
    host.running--;
    // Failed checks are not shared: all unknown users have the same hash, so the timing would reveal which users exist.
    const dequeued = this.#dequeueResolved(result === true ? checked : undefined);
    if (this.#idle === undefined) this.#idle = thread;
    else if (this.#threads.delete(thread)) void thread.terminate();
    this.#dispatch();
    checked.done(result);
    for (const { call, done } of dequeued) if (!call.ended) done(result);
    this.#onResult();
  }

  /**
   * Dequeues canceled calls, and calls with the `verified` password if it is their host's first queued guess for that
   * hash. Otherwise one valid login would test thousands of an attacker's queued guesses for free.
   */
  #dequeueResolved(verified: QueuedTask | undefined): QueuedTask[] {
    const hashOf = ({ task }: QueuedTask) => (task.kind === 'check' ? task.hash : undefined);
    return [...this.#hosts.values()].flatMap((host) => {
      const first = verified && host.queue.find((queued) => hashOf(queued) === hashOf(verified));
      const isTaken = ({ call, digest }: QueuedTask) =>
        call.ended || (digest === verified?.digest && digest === first?.digest);
      const taken = host.queue.filter(isTaken);
      if (taken.length > 0) host.queue = host.queue.filter((queued) => !isTaken(queued));
      for (const { weight } of taken) this.#addWeight(host, -weight);
      if (host.queue.length + host.running === 0) this.#hosts.delete(host.name);
      return taken;
    });
  }

  #startThread(): Worker {
    // The path also works from the bundle. Node flags such as --input-type would break the worker, so none is passed.
    const thread = new Worker(new URL('../host/password-worker.js', import.meta.url), { execArgv: [] });
    thread.unref();
    this.#threads.add(thread);
    return thread;
  }
}
