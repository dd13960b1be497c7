/**
 * Lets the replays of one token take turns once a quota has refused one of them, or a feed.
 *
 * They need an upstream watch each only until they have caught up, so a refusal while several run is no verdict on any of
 * them. It halves the number that may run, and each that catches up raises that number by one.
 */
import type { ClientWatcher } from './client-watcher.js';

/** Feeds are canceled on another connection, which an immediate retry could overtake. */
const postponedMs = 50;

export class ReplayQueue {
  readonly #running = new Set<ClientWatcher>();
  readonly #waiting = new Set<ClientWatcher>();
  #runningMax = Number.POSITIVE_INFINITY;
  /** Whether several have run at once since the last refusal. */
  #isCrowded = false;
  #dueMs = 0;

  get waiting(): readonly ClientWatcher[] {
    return [...this.#waiting];
  }

  /** Returns false if the watcher must wait until `takeDue` returns it. */
  admit(watcher: ClientWatcher): boolean {
    const mayRun = this.#running.has(watcher) || this.#running.size < this.#runningMax;
    (mayRun ? this.#running : this.#waiting).add(watcher);
    this.#isCrowded ||= this.#running.size > 1;
    return mayRun;
  }

  delete(watcher: ClientWatcher): void {
    if (this.#running.delete(watcher)) this.#runningMax++;
    this.#waiting.delete(watcher);
    if (this.#running.size + this.#waiting.size > 0) return;
    this.#runningMax = Number.POSITIVE_INFINITY;
    this.#isCrowded = false;
  }

  /**
   * Takes a quota's refusal of a replay or of a feed. Returns the watchers that must stop and wait, or undefined if the
   * replays are not what fills the quota.
   */
  makeRoom(refused?: ClientWatcher): readonly ClientWatcher[] | undefined {
    if (!this.#isCrowded) return undefined;
    const others = [...this.#running].filter((watcher) => watcher !== refused);
    others.sort((a, b) => Number(b.wasServed) - Number(a.wasServed));
    this.#runningMax = Math.max(1, others.length >> 1);
    const stopped = [...others.slice(this.#runningMax), ...(refused === undefined ? [] : [refused])];
    for (const watcher of stopped) {
      this.#running.delete(watcher);
      this.#waiting.add(watcher);
    }
    this.#isCrowded = this.#running.size > 1;
    return stopped;
  }

  /** Lets a refused replay wait for the room that idle feeds have given up. Returns false if the watcher is no replay. */
  postpone(watcher: ClientWatcher): boolean {
    if (!this.#running.delete(watcher)) return false;
    this.#waiting.add(watcher);
    this.#dueMs = performance.now() + postponedMs;
    return true;
  }

  /** Returns the watchers whose turn it is. Clients that do not read take no turn from others. */
  takeDue(nowMs: number): readonly ClientWatcher[] {
    if (this.#waiting.size === 0 || nowMs < this.#dueMs) return [];
    const isReading = ({ stream }: ClientWatcher) => stream.writable;
    const room = this.#runningMax - [...this.#running].filter(isReading).length;
    const due = [...this.#waiting].filter(isReading).slice(0, Math.max(0, room));
    for (const watcher of due) {
      this.#waiting.delete(watcher);
      this.#running.add(watcher);
    }
    return due;
  }
}
