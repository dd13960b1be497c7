/** The items that a worker is running, and the waits that its concurrency and `suspects.ts` impose on further ones. */
import { abortable, type Namespace } from '../../client/index.js';
import { isolationMs } from '../suspects.js';

interface Run {
  /** When the item started, by `performance.now`. */
  readonly startedMs: number;
  readonly done: Promise<void>;
}

/** The running suspects of all of a client's workers, because a crash ends those of other queues too. */
const suspectsByClient = new WeakMap<object, Set<Run>>();

const remainingMs = ({ startedMs }: Run) => startedMs + isolationMs - performance.now();

export class Slots {
  readonly #count: number;
  readonly #runs = new Set<Run>();
  readonly #suspects: Set<Run>;
  #onFree = () => {};

  constructor(keys: Namespace, count: number) {
    this.#count = count;
    this.#suspects = suspectsByClient.get(keys.monitor) ?? new Set();
    suspectsByClient.set(keys.monitor, this.#suspects);
  }

  /** Waits for a free slot, and resolves to the number of free ones. */
  async untilFree(signal: AbortSignal): Promise<number> {
    if (this.#runs.size >= this.#count)
      await abortable(new Promise<void>((resolve) => (this.#onFree = resolve)), signal);
    return this.#count - this.#runs.size;
  }

  /** Occupies a slot until `work` resolves. */
  occupy(work: Promise<void>, { isSuspect = false } = {}): void {
    const done = work.then(() => {
      this.#runs.delete(run);
      this.#suspects.delete(run);
      this.#onFree();
    });
    const run: Run = { startedMs: performance.now(), done };
    this.#runs.add(run);
    if (isSuspect) this.#suspects.add(run);
  }

  get hasSuspect(): boolean {
    return this.#suspects.size > 0;
  }

  /** Whether no item of this worker, and no suspect, has started recently and still runs. */
  get isQuiet(): boolean {
    return this.#recentRuns().length === 0;
  }

  async untilQuiet(signal: AbortSignal): Promise<void> {
    for (let [run] = this.#recentRuns(); run !== undefined; [run] = this.#recentRuns()) {
      let timer: NodeJS.Timeout | undefined;
      const aged = new Promise((resolve) => (timer = setTimeout(resolve, remainingMs(run))));
      await abortable(Promise.race([run.done, aged]), signal).finally(() => clearTimeout(timer));
    }
  }

  async untilEmpty(): Promise<void> {
    await Promise.all([...this.#runs].map(({ done }) => done));
  }

  #recentRuns(): Run[] {
    return [...this.#runs, ...this.#suspects].filter((run) => remainingMs(run) > 0);
  }
}
