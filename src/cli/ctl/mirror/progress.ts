/** Saves a running mirror's checkpoint. The checkpoint may lag behind the destination, but is never ahead of it. */
import type { Start } from './start.js';
import type { ClusterState } from './start-plan.js';

/** How often the revision is saved while only keys outside the mirrored range change. */
const idleSaveIntervalMs = 30_000;

export class Progress {
  readonly #start: Start;
  readonly #destination: () => ClusterState;
  #revision: number;
  #savedRevision: number;
  #savedMs = 0;
  #hasUnsavedChanges = false;
  #saving: Promise<void> | undefined;

  constructor(start: Start, destination: () => ClusterState) {
    this.#start = start;
    this.#destination = destination;
    this.#revision = this.#savedRevision = start.plan.revision;
  }

  /** Records that the destination has all changes up to `revision`. */
  advance(revision: number, cause: 'change' | 'idle'): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#hasUnsavedChanges ||= cause === 'change';
  }

  get isSaveDue(): boolean {
    if (this.#saving !== undefined) return false;
    // Within one cluster, saving raises the source's revision by one. That alone must not cause the next save.
    const hasMoved = this.#revision > this.#savedRevision + 1;
    return this.#hasUnsavedChanges || (hasMoved && performance.now() - this.#savedMs >= idleSaveIntervalMs);
  }

  /** Saves whatever has not been saved yet. */
  async flush(): Promise<void> {
    await this.#saving;
    if (this.#revision > this.#savedRevision) await this.save();
  }

  save(): Promise<void> {
    this.#saving ??= this.#write().finally(() => {
      this.#saving = undefined;
    });
    return this.#saving;
  }

  async #write(): Promise<void> {
    const { checkpoints, state } = this.#start;
    const source = { ...state.source, revision: this.#revision };
    this.#hasUnsavedChanges = false;
    await checkpoints.save({ source, destination: this.#destination(), firstRevision: state.firstRevision });
    this.#savedRevision = source.revision;
    this.#savedMs = performance.now();
  }
}
