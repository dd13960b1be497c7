/**
 * Tracks a subscriber's position, and rewinds it after the cluster is restored from a backup.
 *
 * A position is a revision. After a restore, new messages reuse revisions that the subscriber has already passed, and
 * it cannot tell where the backup ended. Message keys therefore include the publication time, and the subscriber
 * rewinds to the first message that is newer than any it has seen.
 */
import type { HistoryResetError, Namespace } from '../../client/index.js';
import { publishedUsOf } from './message-key.js';

/** The fields of a message that a cursor needs. */
interface StoredMessage {
  readonly key: string;
  readonly createRevision: number;
}

export class Cursor implements Disposable {
  position = 0;
  readonly #keys: Namespace;
  readonly #signal: AbortSignal;
  /** Messages published up to this time have been read, or predate the subscription. */
  #seenUs = (Date.now() + 1) * 1000;
  /** Restores that `rewind` has not handled yet. */
  readonly #resets: HistoryResetError[] = [];

  /** The cursor listens for restores until it is disposed, or the signal is aborted. */
  constructor(keys: Namespace, signal: AbortSignal) {
    this.#keys = keys;
    this.#signal = signal;
    keys.on('historyReset', this.#onReset);
    signal.addEventListener('abort', this.#dispose);
  }

  readonly #onReset = (error: HistoryResetError) => void this.#resets.push(error);
  readonly #dispose = () => this[Symbol.dispose]();

  /** Whether the position predates a restore. */
  get isStale(): boolean {
    return this.#resets.length > 0;
  }

  advance({ key, createRevision }: StoredMessage): void {
    this.position = createRevision;
    this.#seenUs = Math.max(this.#seenUs, publishedUsOf(key));
  }

  /** Moves back to just before the first unseen message. `list` returns the messages up to a position, oldest first. */
  async rewind(newest: number, list: (until: number) => Promise<readonly StoredMessage[]>): Promise<void> {
    // Messages published after the client detected the restore are new, regardless of their timestamps.
    const resetRevisions = this.#resets.map(({ revision }) => revision || newest);
    const until = Math.min(this.position, newest, ...resetRevisions);
    const unseen = (await list(until)).find(({ key }) => publishedUsOf(key) > this.#seenUs);
    this.position = unseen === undefined ? until : unseen.createRevision - 1;
    this.#resets.splice(0, resetRevisions.length);
  }

  [Symbol.dispose](): void {
    this.#keys.off('historyReset', this.#onReset);
    this.#signal.removeEventListener('abort', this.#dispose);
  }
}
