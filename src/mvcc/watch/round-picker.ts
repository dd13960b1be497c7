/**
 * Chooses the watcher at whose revision the next round of catching up begins. Others join it if they are a little ahead.
 *
 * Two strategies alternate. A sweep moves from the oldest revision to the newest and collects the watchers on its way,
 * so many watchers that resume from scattered revisions share one read of the history. The other rounds go round-robin
 * over the clients, taking each one's longest waiting watcher, so no client waits for a full sweep or behind another
 * client's watchers. In those rounds, live watchers that have fallen behind go first.
 */
import type { History } from '../changes.js';
import type { Watcher } from './watcher.js';

export class RoundPicker {
  #rounds = 0;
  /** Where the sweep continues, and the newest revision when it began. */
  #sweptTo = 0;
  #sweepEnd = 0;
  #revision = 0;

  get #isSweep(): boolean {
    return this.#rounds % 2 === 0;
  }

  /** `waiting` is in queue order, oldest first. */
  pick(waiting: Iterable<Watcher>, revision: number): Watcher | undefined {
    this.#rounds++;
    this.#revision = revision;
    const chosen = this.#isSweep ? this.#nextOfSweep(waiting, revision) : minBy(waiting, priorityOf);
    const usage = chosen?.stream.sink.usage;
    if (usage !== undefined && !this.#isSweep) usage.round = this.#rounds;
    return chosen;
  }

  /** Records that the current round has read everything before `cursor`. */
  onAdvance(cursor: number): void {
    if (this.#isSweep) this.#sweptTo = cursor;
  }

  /** The next round begins after `revision`, if a watcher waits there. */
  skipPast(revision: number): void {
    if (this.#isSweep) this.#rounds++;
    this.#sweptTo = revision + 1;
    this.#sweepEnd = Math.max(this.#sweepEnd, this.#revision + 1);
  }

  #nextOfSweep(waiting: Iterable<Watcher>, revision: number): Watcher | undefined {
    const ahead = minBy(waiting, ({ next }) => (next >= this.#sweptTo && next <= this.#sweepEnd ? next : Infinity));
    if (ahead !== undefined) return ahead;
    this.#sweepEnd = revision;
    return minBy(waiting, ({ next }) => next);
  }
}

/** Lowest goes first: live before resuming watchers, and within each, internal ones, then the least recently served. */
const priorityOf = ({ stream, isResuming }: Watcher): number =>
  (isResuming ? 2 ** 48 : 0) + (stream.sink.usage?.round ?? -1);

function minBy(watchers: Iterable<Watcher>, rankOf: (watcher: Watcher) => number): Watcher | undefined {
  let found: Watcher | undefined;
  let best = Infinity;
  for (const watcher of watchers) {
    const rank = rankOf(watcher);
    if (rank >= best) continue;
    found = watcher;
    best = rank;
  }
  return found;
}

const lookUpsMax = 8;

/** Moves the watcher of a single key to that key's next change, if the index finds it in a few steps. */
export function skipToNextChange(watcher: Watcher, history: History): void {
  const { group, next } = watcher;
  if (group.kind !== 'key' || next < history.compactedRevision || history.changedAt === undefined) return;
  for (let i = 0, first = history.revision + 1; i < lookUpsMax; i++) {
    const before = history.changedAt(group.key, first - 1);
    if (before < next) {
      watcher.next = first;
      return;
    }
    first = before;
  }
}
