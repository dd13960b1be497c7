/** Saves a running mirror's checkpoint. The checkpoint may lag behind the destination, but is never ahead of it. */
import { lastPutOf } from '../../../client/channel/last-write.js';
import { type Event, EventEventType, type KeyValue } from '../../../gen/api.js';
import type { Write } from '../batch-writer.js';
import { type KeyDigest, toggleKey } from './key-digest.js';
import { nameOf } from './route.js';
import type { Start } from './start.js';
import { type ClusterState, isDestinationReplaced, type LastWrites, type PastWrite } from './start-plan.js';

/** How often the revision is saved while only keys outside the mirrored range change. */
const idleSaveIntervalMs = 30_000;

export class Progress {
  readonly #start: Start;
  readonly #checkDestination: () => Promise<void>;
  #destination: ClusterState & LastWrites;
  #revision: number;
  #keyDigest: KeyDigest | undefined;
  #lastSourcePut: PastWrite | undefined;
  #savedRevision: number;
  #savedMs = 0;
  #hasUnsavedChanges = false;
  #saving: Promise<void> | undefined;

  /** `checkDestination` runs before each save, and throws if the destination has lost what the checkpoint would claim. */
  constructor(start: Start, checkDestination: () => Promise<void>) {
    this.#start = start;
    this.#checkDestination = checkDestination;
    const { state } = start;
    this.#destination = { ...(!isDestinationReplaced(state) && state.checkpoint?.destination), ...state.destination };
    this.#revision = this.#savedRevision = start.plan.from.revision;
    this.#keyDigest = start.plan.from.keyDigest;
    this.#lastSourcePut = start.origin.lastSourcePut;
  }

  /** Records a pair of the source that is mirrored. Without `--rev`, a restart compares all values anyway. */
  read(pair: KeyValue | undefined): void {
    if (this.#start.state.firstRevision === 0 || pair === undefined) return;
    if (pair.modRevision > (this.#lastSourcePut?.revision ?? 0))
      this.#lastSourcePut = { name: nameOf(pair.key), revision: pair.modRevision };
  }

  /** Records a write, with the revision that the destination reported for it. */
  wrote({ key, put }: Write, revision: number): void {
    const write = { name: nameOf(key), revision };
    const last = put === undefined ? { lastDeletion: write } : { lastPut: write };
    this.#destination = { ...this.#destination, revision, ...last };
    this.#hasUnsavedChanges = true;
  }

  /** Records that the destination has all changes up to `revision`. `events` are those since the last call. */
  advance(revision: number, events: readonly Event[]): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#hasUnsavedChanges ||= events.length > 0;
    this.read(lastPutOf(events));
    for (const { type, kv } of events) {
      const addsOrRemovesKey = kv !== undefined && (type === EventEventType.DELETE || kv.version === 1);
      if (addsOrRemovesKey && this.#keyDigest !== undefined) this.#keyDigest = toggleKey(this.#keyDigest, kv.key);
    }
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
    if (this.#hasUnsavedChanges || this.#revision > this.#savedRevision) await this.save();
  }

  save(): Promise<void> {
    this.#saving ??= this.#write().finally(() => {
      this.#saving = undefined;
    });
    return this.#saving;
  }

  async #write(): Promise<void> {
    const { checkpoints, state, origin } = this.#start;
    const source = { ...state.source, revision: this.#revision, keyDigest: this.#keyDigest };
    this.#hasUnsavedChanges = false;
    const [destination, lastSourcePut] = [this.#destination, this.#lastSourcePut];
    await this.#checkDestination();
    await checkpoints.save({
      source,
      destination,
      firstRevision: state.firstRevision,
      isSeeded: origin.isSeeded,
      lastSourcePut,
    });
    this.#savedRevision = source.revision;
    this.#savedMs = performance.now();
  }
}
