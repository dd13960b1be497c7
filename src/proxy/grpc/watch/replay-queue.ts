/**
 * Lets the replays of one range take turns once a quota has refused one of them, or their feed.
 *
 * They need an upstream watch each only until they have caught up, so a refusal while several run is no verdict on any of
 * them. It halves the number that may run, and each that catches up raises that number by one.
 */
import type { ClientWatcher } from './client-watcher.js';

/** Feeds are canceled on another connection, which an immediate retry could overtake. */
const postponedMs = 50;

class Group {
  readonly running = new Set<ClientWatcher>();
  readonly waiting = new Set<ClientWatcher>();
  runningMax = Number.POSITIVE_INFINITY;
  /** Whether several have run at once since the last refusal. */
  isCrowded = false;
  dueMs = 0;
}

export class ReplayQueue {
  /** By span name. */
  readonly #groups = new Map<string, Group>();

  get waiting(): readonly ClientWatcher[] {
    return [...this.#groups.values()].flatMap(({ waiting }) => [...waiting]);
  }

  /** Returns false if the watcher must wait until `takeDue` returns it. */
  admit(watcher: ClientWatcher): boolean {
    const group = this.#groups.get(watcher.span.name) ?? new Group();
    this.#groups.set(watcher.span.name, group);
    const mayRun = group.running.has(watcher) || group.running.size < group.runningMax;
    (mayRun ? group.running : group.waiting).add(watcher);
    group.isCrowded ||= group.running.size > 1;
    return mayRun;
  }

  delete(watcher: ClientWatcher): void {
    const group = this.#groups.get(watcher.span.name);
    if (group === undefined) return;
    if (group.running.delete(watcher)) group.runningMax++;
    group.waiting.delete(watcher);
    if (group.running.size + group.waiting.size === 0) this.#groups.delete(watcher.span.name);
  }

  /**
   * Takes a quota's refusal of a replay or of a feed. Returns the watchers that must stop and wait, or undefined if the
   * range's replays are not what fills the quota.
   */
  makeRoom(spanName: string, refused?: ClientWatcher): readonly ClientWatcher[] | undefined {
    const group = this.#groups.get(spanName);
    if (group?.isCrowded !== true) return undefined;
    const others = [...group.running].filter((watcher) => watcher !== refused);
    others.sort((a, b) => Number(b.wasServed) - Number(a.wasServed));
    group.runningMax = Math.max(1, others.length >> 1);
    const stopped = [...others.slice(group.runningMax), ...(refused === undefined ? [] : [refused])];
    for (const watcher of stopped) {
      group.running.delete(watcher);
      group.waiting.add(watcher);
    }
    group.isCrowded = group.running.size > 1;
    return stopped;
  }

  /** Lets a refused replay wait for the room that idle feeds have given up. Returns false if the watcher is no replay. */
  postpone(watcher: ClientWatcher): boolean {
    const group = this.#groups.get(watcher.span.name);
    if (group?.running.delete(watcher) !== true) return false;
    group.waiting.add(watcher);
    group.dueMs = performance.now() + postponedMs;
    return true;
  }

  /** Returns the watchers whose turn it is. Clients that do not read take no turn from others. */
  takeDue(nowMs: number): readonly ClientWatcher[] {
    const isReading = ({ stream }: ClientWatcher) => stream.writable;
    return [...this.#groups.values()].flatMap(({ running, waiting, runningMax, dueMs }) => {
      if (waiting.size === 0 || nowMs < dueMs) return [];
      const room = runningMax - [...running].filter(isReading).length;
      const due = [...waiting].filter(isReading).slice(0, Math.max(0, room));
      for (const watcher of due) {
        waiting.delete(watcher);
        running.add(watcher);
      }
      return due;
    });
  }
}
