/** Prints the plan of an undo as it is read, and counts its steps. */
import { countText } from '../../../base/text/count-text.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { briefValue } from '../data/kubernetes.js';
import type { Session } from '../session.js';
import { type Action, type Step, writeOf } from './reversal.js';
import { WorkWarnings } from './work-warnings.js';

/** For each action: the label of a key's line, the reason that ends that line, and the words after the count. */
const wording: Readonly<Record<Action, readonly [label: string, reason: string, summary: string]>> = {
  revert: ['revert', '', 'to revert'],
  recreate: ['recreate', '', 'to recreate'],
  delete: ['delete', '', 'to delete'],
  leased: ['skip', 'has or had a lease', 'to skip, with a lease now or then'],
  running: ['skip', 'its job is running', 'to skip, of jobs that are running'],
  moved: ['skip', 'its job is still in the queue', 'to skip, of jobs that are still in their queue'],
  shared: ['skip', 'also written by others', 'to skip, also written by others'],
  index: ['', '', 'of indexes to skip, which clients rebuild'],
  unknownAuthor: ['unknown', 'nobody knows who wrote it', 'with a write whose user is unknown'],
};

/** Keeps the question on the screen. A dry run lists every key. */
const linesPerActionMax = 20;

export class PlanText {
  readonly #session: Session;
  readonly #counts = new Map<string, number>();
  readonly #warnings = new WorkWarnings();
  #isCut = false;

  constructor(session: Session) {
    this.#session = session;
  }

  count(...actions: readonly Action[]): number {
    return actions.reduce((sum, action) => sum + (this.#counts.get(action) ?? 0), 0);
  }

  get isEmpty(): boolean {
    return this.#counts.size === 0;
  }

  async add(step: Step): Promise<void> {
    const { action, key, old, now } = step;
    this.#counts.set(action, this.count(action) + 1);
    if (writeOf(step) !== undefined) this.#warnings.add(step);
    const [label, reason] = wording[action];
    if (label === '') return;
    if (this.count(action) > linesPerActionMax && !this.#session.isOn('dry-run')) {
      this.#isCut = true;
      return;
    }
    const values = [now && `now ${briefValue(now)}`, old && `was ${briefValue(old)}`].filter(Boolean);
    this.#session.print(`${label.padEnd(9)}${visibleText(key)}  ${reason ? `(${reason})` : values.join(', ')}\n`);
    await this.#session.output.drained?.();
  }

  end(): void {
    if (this.#isCut) this.#session.print('... --dry-run lists all keys.\n');
    for (const [action, [, , summary]] of Object.entries(wording)) {
      const count = this.#counts.get(action);
      if (count !== undefined) this.#session.print(`${countText(count, 'key')} ${summary}\n`);
    }
    for (const line of this.#warnings.lines) this.#session.output.err(line);
  }
}
