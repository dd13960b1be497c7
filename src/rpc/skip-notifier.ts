/**
 * Tells watchers with a pattern how far they have come while the changes in their range did not match.
 *
 * A client resumes a watch after the last revision that it was sent. A plain watch advances with each change in its
 * range, but one with a pattern would stay at its last match, and could not resume once that revision is compacted.
 *
 * The first skipped change is reported at once, and later ones after a pause. A compaction ends the pause.
 */
import type { Slices, Task, TaskQueue } from '../base/tasks/task-queue.js';
import type { WatchHub } from '../mvcc/watch/hub.js';
import type { Watcher } from '../mvcc/watch/watcher.js';

const pauseMsMin = 100;
/** The pause grows with the number of watchers, so that notifications take little of the member's time. */
const pauseMsPerWatcher = 0.1;
const watchersPerSlice = 500;

export class SkipNotifier {
  readonly #hub: WatchHub;
  readonly #taskQueue: TaskQueue;
  readonly #notify: (watcher: Watcher) => void;
  /** The watchers to notify. One whose stream is full stays here until it has drained. */
  readonly #due = new Set<Watcher>();
  #task: Task | undefined;
  #compactedRevision = 0;

  constructor(hub: WatchHub, taskQueue: TaskQueue, notify: (watcher: Watcher) => void) {
    this.#hub = hub;
    this.#taskQueue = taskQueue;
    this.#notify = notify;
  }

  /** Call it after each turn in which the hub has skipped groups. */
  wake(): void {
    const { compactedRevision } = this.#hub.history;
    if (this.#task === undefined) this.#task = this.#taskQueue.start(this.#run());
    else if (compactedRevision !== this.#compactedRevision) this.#task.wake();
    this.#compactedRevision = compactedRevision;
  }

  *#run(): Slices {
    const groups = this.#hub.skippedGroups;
    yield;
    while (groups.size + this.#due.size > 0) {
      for (const { synced } of groups)
        for (let watcher = synced.first; watcher !== undefined; watcher = watcher.after) this.#due.add(watcher);
      groups.clear();
      const count = yield* this.#notifyDue();
      yield Math.max(pauseMsMin, count * pauseMsPerWatcher);
    }
    this.#task = undefined;
  }

  /** Returns the number of watchers that it has looked at. */
  *#notifyDue(): Slices<number> {
    let count = 0;
    for (const watcher of this.#due) {
      // The hub reports a watcher that has fallen behind again when it has caught up.
      if (!this.#hub.isCurrent(watcher)) this.#due.delete(watcher);
      else if (watcher.stream.sink.writable) {
        this.#due.delete(watcher);
        if (this.#hub.history.revision >= watcher.resumeRevision) this.#notify(watcher);
      }
      if (++count % watchersPerSlice === 0) yield;
    }
    return count;
  }
}
