/** A progress indicator on one terminal line. It appears after a second, and only if stderr is a terminal. */
import { writeSync } from 'node:fs';
import { printBytes } from '../base/text/go-text.js';
import type { Progress } from '../disk/offline/verify/findings.js';

const initialDelayMs = 1000;
const intervalMs = 100;
const clearLine = '\r\x1b[K';

export class ProgressLine {
  readonly #label: string;
  readonly #isTerminal: boolean;
  #nextMs = performance.now() + initialDelayMs;
  #isShown = false;

  /** `label` names the activity, such as `reading`. */
  constructor(label: string, isTerminal = process.stderr.isTTY === true) {
    this.#label = label;
    this.#isTerminal = isTerminal;
  }

  readonly report: Progress = (done, total) => {
    if (!this.#isTerminal || performance.now() < this.#nextMs) return;
    this.#nextMs = performance.now() + intervalMs;
    this.#isShown = true;
    const part = total === 0 ? '' : `${Math.min(100, Math.floor((100 * done) / total))}% of `;
    // Write synchronously, because the work may block the event loop.
    writeSync(process.stderr.fd, `${clearLine}${this.#label}: ${part}${printBytes(total === 0 ? done : total)}`);
  };

  /** Removes the line. Call this before anything else is printed. */
  end(): void {
    if (this.#isShown) writeSync(process.stderr.fd, clearLine);
    this.#isShown = false;
  }
}
