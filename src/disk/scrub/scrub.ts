/**
 * Periodically reads all files of a running member at a low rate, to find damage while other members still have a good
 * copy.
 *
 * Checks never block the thread on the disk, because an idle member must keep serving while its disk stalls.
 *
 * Rule: a file counts as damaged only if three consecutive checks fail and the file is still in use. So a file that is
 * replaced, purged or written during a check is never reported.
 */
import { isBug } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import type { DiskCounters } from '../../base/metrics/counters.js';
import { printDuration } from '../../base/text/go-text.js';
import type { Io } from '../io.js';
import { codeOf } from '../platform.js';
import { DirectReader } from './direct-reader.js';
import { damageCodes, type FileCheck } from './file-check.js';

/** The first pass starts within this time, so that a frequently restarted member is still scrubbed. */
const firstDelayMsMax = 60_000;
/** The longest delay that `setTimeout` supports. */
const delayMsMax = 2 ** 31 - 1;
const defaultPace = { bytesPerSecond: 8 << 20, recheckMs: 1000 };

export interface ScrubOptions {
  readonly io: Io;
  /** The pause between passes. */
  readonly intervalMs: number;
  readonly log: Logger;
  readonly counters: DiskCounters;
  /** Yields the checks lazily, so that each reflects its file's current state. */
  checks(): AsyncIterable<FileCheck>;
  /** `--auto-repair`. Without it, damage is only reported. */
  readonly autoRepair: boolean;
  /** Overrides the pace, for tests. */
  readonly pace?: typeof defaultPace;
}

const advice =
  'take a backup now with `quoratectl --endpoints=URL snapshot save FILE`, before this member stops; see docs/how-to/recovery.md';
const adviceIfOff = `in a cluster, restart without --auto-repair=false so that the next scrub repairs it; on a single member, ${advice}`;

export class Scrub {
  readonly #options: ScrubOptions;
  readonly #pace: typeof defaultPace;
  readonly #stopping = new AbortController();
  /** Files already reported as damaged, so that each is counted once. */
  #reported = new Set<string>();
  /** Interrupts the current sleep. */
  #interrupt: (() => void) | undefined;
  #running: Promise<void> | undefined;

  constructor(options: ScrubOptions) {
    this.#options = options;
    this.#pace = options.pace ?? defaultPace;
  }

  start(): void {
    this.#running = this.#loop();
  }

  /** Stops the scrub. Resolves once any read in flight has finished. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#interrupt?.();
    await this.#running;
  }

  async #loop(): Promise<void> {
    const { intervalMs, log } = this.#options;
    const { signal } = this.#stopping;
    for (let delayMs = Math.min(intervalMs, firstDelayMsMax); !signal.aborted; delayMs = intervalMs) {
      try {
        await this.#sleep(delayMs);
        await this.runPass();
      } catch (cause) {
        if (isBug(cause)) throw cause;
        if (!signal.aborted) log.warn('failed to scrub', { error: errorText(cause) });
      }
    }
  }

  async runPass(): Promise<void> {
    const { log, counters } = this.#options;
    const [startedMs, before] = [this.#options.io.nowMs(), counters.scrubbedBytes];
    const damaged = new Set<string>();
    let isComplete = true;
    let files = 0;
    for await (const check of this.#options.checks()) {
      files++;
      try {
        const error = await this.#checkRepeatedly(check);
        if (error === undefined) continue;
        damaged.add(check.path);
        this.#report(check, error);
      } catch (cause) {
        if (isBug(cause) || this.#stopping.signal.aborted) throw cause;
        isComplete = false;
        log.warn('failed to scrub a file', { path: check.path, error: errorText(cause) });
      }
    }
    this.#reported = damaged;
    if (isComplete) counters.lastScrubSeconds = Math.floor(this.#options.io.wallMs() / 1000);
    const took = printDuration(this.#options.io.nowMs() - startedMs);
    log.info('finished scrub', { files, bytes: counters.scrubbedBytes - before, 'damaged-files': damaged.size, took });
  }

  async #checkRepeatedly(check: FileCheck): Promise<string | undefined> {
    for (let rechecks = 2; rechecks > 0; rechecks--) {
      if ((await this.#checkOnce(check)) === undefined) return undefined;
      await this.#sleep(this.#pace.recheckMs);
    }
    return this.#checkOnce(check);
  }

  async #checkOnce(check: FileCheck): Promise<string | undefined> {
    this.#stopping.signal.throwIfAborted();
    if (!check.isInUse()) return undefined;
    // Use a new reader for each file, because support for direct reads varies by file system.
    const reader = new DirectReader(this.#options.io);
    const read = async (offset: number, length: number) => {
      await this.#sleep((length / this.#pace.bytesPerSecond) * 1000);
      const bytes = await reader.read(check.path, offset, length);
      this.#options.counters.scrubbedBytes += bytes.length;
      return bytes;
    };
    const problem = await check.run(read).catch((cause: unknown) => {
      if (damageCodes.includes(codeOf(cause))) return errorText(cause);
      throw cause;
    });
    this.#stopping.signal.throwIfAborted();
    return check.isInUse() ? problem : undefined;
  }

  #report(check: FileCheck, error: string): void {
    const { log, counters, autoRepair } = this.#options;
    const { path } = check;
    if (!this.#reported.has(path)) counters.damagedFiles++;
    log.error('scrub found a damaged file', { path, error });
    if (autoRepair && check.repair?.(error) === true) return;
    log.error('the damaged file was not repaired', { path, 'what-to-do': autoRepair ? advice : adviceIfOff });
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#stopping.signal.throwIfAborted();
      const cancel = this.#options.io.after(Math.min(ms, delayMsMax), resolve);
      this.#interrupt = () => {
        cancel();
        reject(this.#stopping.signal.reason);
      };
    });
  }
}
