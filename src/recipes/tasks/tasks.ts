/** Distributes tasks to workers in any process. If a worker dies, its tasks are reassigned. */

import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { type Codec, type Limits, type Namespace, retry, signalOf } from '../../client/index.js';
import { markTimeoutAmbiguous } from '../error-context.js';
import type { SchemaOption } from '../json.js';
import { RotatingLease } from '../messages/rotating-lease.js';
import { checkSubmitOptions, checkTasksOptions, checkWorkOptions } from '../mistyped-options.js';
import { checkedName } from '../names.js';
import { whileLeading } from '../presence/leading.js';
import { Presence, type PresenceOptions } from '../presence/presence.js';
import { Dispatcher } from './dispatcher.js';
import { Task } from './task.js';
import { inputCodec, taskRefs } from './task-keys.js';
import { type TaskHandler, Worker } from './worker.js';

/** Options for `tasks`. */
export interface TasksOptions {
  /** How long results are retained. Default: one hour. */
  readonly retentionSeconds?: number | undefined;
}

/** Options for `Tasks.submit`. */
export interface SubmitOptions extends Limits {
  /** The ID of the task. Submitting the same ID twice creates only one task. Default: a unique ID. */
  readonly id?: string | undefined;
}

/** Options for `Tasks.work`. */
export interface WorkOptions extends PresenceOptions {
  /** The number of tasks that this worker runs concurrently. Default: 1. */
  readonly concurrency?: number | undefined;
  /** A name by which operators can recognize this worker. A random suffix is appended to it. Default: the host name. */
  readonly name?: string | undefined;
  /**
   * A task fails once this many workers have died or been disconnected while running it. This limit keeps a task that
   * crashes its worker from being retried forever. From its third attempt on, and in its last, a task starts alone.
   * Default: 3.
   */
  readonly maxAttempts?: number | undefined;
}

const defaultRetentionSeconds = 3600;

/** A task pool, as returned by `tasks`. Clients submit tasks, and workers run them with a handler function. */
export class Tasks<Input, Result, Progress, Read = Input> {
  readonly #codec: Codec<Input, Read>;
  readonly #keys: Namespace;
  readonly #resultLease: RotatingLease;

  constructor(etcd: Namespace, name: string, { retentionSeconds, schema }: TasksOptions & SchemaOption<Input, Read>) {
    this.#codec = inputCodec(schema);
    this.#keys = etcd.namespace(`${name}/`);
    this.#resultLease = new RotatingLease(etcd.leases, retentionSeconds ?? defaultRetentionSeconds);
  }

  /** Submits a task, and resolves when it is stored. From then on, the task will run even if this process exits. */
  async submit(input: Input, options: SubmitOptions = {}): Promise<Task<Result, Progress>> {
    checkSubmitOptions(options);
    const id = options.id === undefined ? newId() : checkedName(options.id, 'the id of a task');
    const signal = signalOf(options);
    const { task, result } = taskRefs(this.#keys, id);
    const isNew = [task.version.equals(0), result.version.equals(0)];
    const txn = this.#keys
      .txn()
      .if(...isNew)
      .then(task.put(this.#codec.encode(input)));
    await markTimeoutAmbiguous(retry(() => txn.commit({ signal }), signal));
    return this.task(id);
  }

  /** Returns a handle for a task that was submitted earlier, possibly by another process. */
  task(id: string): Task<Result, Progress> {
    return new Task(this.#keys, checkedName(id, 'the id of a task'), this.#resultLease);
  }

  /**
   * Starts a worker in this process. One worker of the pool also acts as the dispatcher, which assigns each task to a
   * worker.
   */
  async work(
    work: TaskHandler<Read, Result, Progress>,
    options: WorkOptions = {},
  ): Promise<Worker<Read, Result, Progress>> {
    if (typeof work !== 'function') throw new TypeError(`a task handler must be a function, not ${typeof work}`);
    checkWorkOptions(options);
    const { name: host = hostname(), ttlSeconds, signal, timeoutMs } = options;
    const slots = options.concurrency ?? 1;
    const attemptsMax = options.maxAttempts ?? 3;
    if (!Number.isInteger(slots) || slots < 1)
      throw new RangeError(`concurrency must be a whole number of at least 1, not ${slots}`);
    const keys = this.#keys;
    const name = `${checkedName(host, 'the name of a worker').replaceAll('/', '-')}-${randomUUID().slice(0, 8)}`;
    const spec = { key: `board/workers/${name}`, value: slots, encode: String, ttlSeconds, signal, timeoutMs };
    const presence = await Presence.begin(keys, spec);
    const dispatch = (signal: AbortSignal) =>
      whileLeading(keys, 'dispatcher', { ttlSeconds, signal }, (_, stop) =>
        new Dispatcher(keys, attemptsMax, stop).run(),
      );
    return new Worker({
      keys,
      name,
      presence,
      resultLease: this.#resultLease,
      attemptsMax,
      codec: this.#codec,
      work,
      dispatch,
    });
  }
}

/** Returns a unique ID that sorts by creation time, so that a new dispatcher finds the oldest tasks first. */
const newId = () => `${Date.now().toString(36)}-${randomUUID().slice(0, 13)}`;

/**
 * Returns the task pool with this name. A `schema` validates each input when it is submitted, and again in the worker,
 * where an invalid input fails its task.
 *
 *     const thumbnails = tasks<string, number>(etcd, 'thumbnails');
 *     await using worker = await thumbnails.work(({ input }) => shrink(input));
 *     const task = await thumbnails.submit('cat.jpg');
 *     await task.result();
 */
export function tasks<Input, Result = void, Progress = unknown, Read = Input>(
  etcd: Namespace,
  name: string,
  options: TasksOptions & SchemaOption<Input, Read> = {},
): Tasks<Input, Result, Progress, Read> {
  checkTasksOptions(options);
  return new Tasks(etcd, checkedName(name, 'the name of a task pool'), options);
}
