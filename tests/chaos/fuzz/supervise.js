// @ts-check
/** Watches the thread that runs fuzz targets. An input that hangs or exhausts the heap is a finding like any other. */
import { once } from 'node:events';
import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';

/** @import { Outcome } from './engine.js' */

const heapMegabytes = 512;
const inputBytesMax = 1 << 20;

/**
 * Runs the targets of a module, and reports each when it has ended.
 *
 * @param {Pick<import('./worker.js').Job, 'module' | 'prefixes' | 'seed' | 'inputs' | 'isTimed'> & { hangMs?: number }} options
 * @param {(name: string, outcome: Outcome) => void} report
 */
export async function supervise({ hangMs = 60_000, ...options }, report) {
  setFlagsFromString('--expose-gc');
  /** @type {string[]} */
  const done = [];
  for (let isComplete = false; !isComplete;) {
    const progress = new Int32Array(new SharedArrayBuffer(8));
    const current = new Uint8Array(new SharedArrayBuffer(inputBytesMax));
    const worker = new Worker(new URL('./worker.js', import.meta.url), {
      workerData: { ...options, done, progress, current },
      resourceLimits: { maxOldGenerationSizeMb: heapMegabytes },
    });
    /** @type {string | undefined} */
    let running;
    worker.on('message', ({ name, outcome }) => {
      running = outcome === undefined ? name : undefined;
      if (outcome === undefined) done.push(name);
      else report(name, outcome);
    });
    let [seen, error] = [0, 'the thread has ended'];
    const watchdog = setInterval(() => {
      const begun = Atomics.load(progress, 0);
      if (begun === seen && begun > 0) {
        error = `no result after ${hangMs / 1000} s`;
        void worker.terminate();
      }
      seen = begun;
    }, hangMs);
    const failure = await once(worker, 'exit').then(
      () => undefined,
      (/** @type {Error} */ cause) => cause,
    );
    clearInterval(watchdog);
    if (running === undefined && failure !== undefined) throw failure;
    isComplete = running === undefined;
    if (running === undefined) continue;
    const finding = { input: current.slice(0, progress[1]), error: failure?.stack ?? error };
    report(running, { inputs: 0, accepted: 0, slowestMs: 0, finding });
  }
}
