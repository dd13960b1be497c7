/**
 * Makes each turn of the event loop one batch.
 *
 * All events of sockets and disk in a turn are gathered. Then the callbacks for the end of the turn run, in which the
 * member hands over its batch. Then each connection with output writes once.
 */
import { TurnMemory } from './turn-memory.js';

export interface Flushable {
  flush(): void;
}

/** A flood of connections must not hold up the responses. */
const extraIterationsMax = 8;

export class Turn {
  /** For the output of connections that are marked as dirty. */
  readonly memory = new TurnMemory();
  #dirty: Flushable[] = [];
  #scheduled: NodeJS.Immediate | undefined;
  #endCallbacks: (() => void)[] = [];
  #isProlonged = false;
  #extraIterations = 0;

  /** `callback` runs at the end of every turn in which anything was received or sent, before the replies are written. */
  onEnd(callback: () => void): void {
    this.#endCallbacks.push(callback);
  }

  offEnd(callback: () => void): void {
    this.#endCallbacks = this.#endCallbacks.filter((each) => each !== callback);
  }

  /** Schedules the end of this turn, if that has not happened yet. */
  begin(): void {
    this.#scheduled ??= setImmediate(this.#endOrGoOn);
  }

  /**
   * Adds an iteration of the event loop to this turn. libuv accepts only one connection in each, so a member with long
   * turns would fall ever further behind its listen queue. A Go follower opens a connection for every lease renewal.
   */
  prolong(): void {
    this.#isProlonged = true;
    this.begin();
  }

  /** Ends the turn now if one has begun. Call this before work that the turn's requests should not wait for. */
  settle(): void {
    if (this.#scheduled === undefined) return;
    clearImmediate(this.#scheduled);
    this.#end();
  }

  /** Called when a connection has output, after having had none. */
  markDirty(connection: Flushable): void {
    this.#dirty.push(connection);
    this.begin();
  }

  readonly #endOrGoOn = () => {
    if (!this.#isProlonged || this.#extraIterations++ >= extraIterationsMax) return this.#end();
    this.#isProlonged = false;
    this.#scheduled = setImmediate(this.#endOrGoOn);
  };

  readonly #end = () => {
    this.#isProlonged = false;
    this.#extraIterations = 0;
    this.#scheduled = undefined;
    for (const callback of this.#endCallbacks) callback();
    const dirty = this.#dirty;
    this.#dirty = [];
    for (const connection of dirty) connection.flush();
    // A connection may have got new output while it was flushed.
    if (this.#dirty.length === 0) this.memory.rewind();
  };
}
