/** Warns of the finished work that an undo brings back, and of the waiting work that it drops. */
import { text } from '../../../base/bytes.js';
import { countText } from '../../../base/text/count-text.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { bytesOfChars } from '../../../diagnosis/indexes.js';
import type { KeyValue } from '../../../gen/api.js';
import type { Step } from './reversal.js';
import type { WorkKey } from './stored-work.js';

type Effect = 'returns' | 'goes';
type Wording = Readonly<Record<Effect, (name: string, count: number) => string>>;

const jobWording = (job: string, place: string): Wording => ({
  returns: (name, count) =>
    `${countText(count, job)} would return to the ${place} ${name}, and may run again even if finished`,
  goes: (name, count) => `${countText(count, `waiting ${job}`)} would be deleted from the ${place} ${name}`,
});

/** The keys of schedules and topics look much like those of other programs. */
const wordings: Readonly<Record<WorkKey['recipe'], Wording>> = {
  queue: jobWording('job', 'queue'),
  tasks: jobWording('task', 'task pool'),
  goQueue: jobWording('item', 'Go queue'),
  schedule: {
    returns: (name) => `if ${name} is a schedule, it may repeat a finished run`,
    goes: (name) => `if ${name} is a schedule, it may skip a run that is due`,
  },
  topic: {
    returns: (name, count) => `if ${name} is a topic, ${countText(count, 'subscriber')} may get messages again`,
    goes: (name, count) => `if ${name} is a topic, ${countText(count, 'subscriber')} may miss messages`,
  },
};

const warningsMax = 20;

export class WorkWarnings {
  readonly #warnings = new Map<string, { readonly work: WorkKey; readonly effect: Effect; count: number }>();
  #omitted = 0;

  /** Takes a step that writes its key. */
  add(step: Step): void {
    const { work } = step;
    if (work === undefined) return;
    for (const effect of effectsOf(work, step)) {
      const id = `${work.recipe} ${effect} ${work.name}`;
      if (this.#warnings.size === warningsMax && !this.#warnings.has(id)) this.#omitted++;
      else this.#warnings.getOrInsert(id, { work, effect, count: 0 }).count++;
    }
  }

  get lines(): string[] {
    const texts = [...this.#warnings.values()].map(({ work, effect, count }) =>
      wordings[work.recipe][effect](visibleText(bytesOfChars(work.name)), count),
    );
    if (this.#omitted > 0)
      texts.push(`work would also return or be deleted in ${countText(this.#omitted, 'other key')}`);
    return texts.map((each) => `Warning: ${each}.\n`);
  }
}

function* effectsOf({ role }: WorkKey, { old, now }: Step): Generator<Effect> {
  if (role === 'position') yield old === undefined || (now && positionOf(old) > positionOf(now)) ? 'goes' : 'returns';
  // A key that was created anew holds another job.
  if (role !== 'job' || old?.createRevision === now?.createRevision) return;
  if (old !== undefined) yield 'returns';
  if (now !== undefined) yield 'goes';
}

const positionOf = ({ value }: KeyValue): number => Number(text(value)) || Date.parse(text(value));
