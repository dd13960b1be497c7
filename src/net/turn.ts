/**
 * Makes each turn of the event loop one batch.
 *
 * A turn first collects all socket and disk events. Then the `onEnd` callbacks run, in which the member submits its
 * batch. Finally, each connection with output is flushed once.
 */
import type { TurnMemory } from './turn-memory.js';

export interface Flushable {
  flush(): void;
}

export class Turn {
  /** Scratch memory for the connections' output in this turn. */
  // The first HTTP/1 connection creates it, so that the client's bundle does without.
  memory: TurnMemory | undefined = undefined;
  #dirty: Flushable[] = [];
  #scheduled: NodeJS.Immediate | undefined;
  /** True while the turn is ending. Output produced meanwhile is still written in this turn. */
  #isEnding = false;
  #endCallbacks: (() => void)[] = [];

  /** `callback` runs at the end of every turn in which anything was received or sent, before the replies are written. */
  onEnd(callback: () => void): void {
    this.#endCallbacks.push(callback);
  }

  offEnd(callback: () => void): void {
    this.#endCallbacks = this.#endCallbacks.filter((each) => each !== callback);
  }

  /** Schedules the end of this turn, if that has not happened yet. */
  begin(): void {
    this.#scheduled ??= setImmediate(this.#end);
  }

  /** Ends the turn now if one has begun. Call this before work that the turn's requests should not wait for. */
  settle(): void {
    if (this.#scheduled === undefined) return;
    clearImmediate(this.#scheduled);
    this.#end();
  }

  /** Schedules a connection to be flushed at the end of the turn. */
  markDirty(connection: Flushable): void {
    this.#dirty.push(connection);
    if (!this.#isEnding) this.begin();
  }

  readonly #end = () => {
    this.#scheduled = undefined;
    this.#isEnding = true;
    for (const callback of this.#endCallbacks) callback();
    this.#isEnding = false;
    const dirty = this.#dirty;
    this.#dirty = [];
    for (const connection of dirty) connection.flush();
    // Flushing may have produced new output, which still uses the arena.
    if (this.#dirty.length === 0) this.memory?.rewind();
  };
}
