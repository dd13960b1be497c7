/**
 * How far a subscriber has read, and where it goes on after the cluster was restored from a backup.
 *
 * A position is a revision. After a restore, new messages get revisions that the subscriber has passed already, and nobody
 * tells it where the backup ended. So the key of a message also says when it was published: the subscriber goes back to
 * the first message that is younger than all that it has seen.
 */
import type { HistoryResetError, Namespace } from '../../client/index.js';
import { publishedUsOf } from './message-key.js';

/** What a cursor must know of a message. */
interface Stored {
  readonly key: string;
  readonly createRevision: number;
}

export class Cursor implements Disposable {
  position = 0;
  readonly #keys: Namespace;
  readonly #signal: AbortSignal;
  /** Messages that were published until then have been read, or came before the subscription. */
  #seenUs = (Date.now() + 1) * 1000;
  /** Restores that `rewind` has not dealt with. */
  readonly #resets: HistoryResetError[] = [];

  /** It listens for restores until it is disposed, or the signal is aborted. */
  constructor(keys: Namespace, signal: AbortSignal) {
    this.#keys = keys;
    this.#signal = signal;
    keys.on('historyReset', this.#reset);
    signal.addEventListener('abort', this.#dispose);
  }

  readonly #reset = (error: HistoryResetError) => void this.#resets.push(error);
  readonly #dispose = () => this[Symbol.dispose]();

  /** The position is from before a restore. */
  get isStale(): boolean {
    return this.#resets.length > 0;
  }

  pass({ key, createRevision }: Stored): void {
    this.position = createRevision;
    this.#seenUs = Math.max(this.#seenUs, publishedUsOf(key));
  }

  /** `list` returns the messages up to a position, the oldest first. */
  async rewind(newest: number, list: (until: number) => Promise<readonly Stored[]>): Promise<void> {
    // Whatever was published after the client noticed the restore is new, whatever the clocks say.
    const noticed = this.#resets.map(({ revision }) => revision || newest);
    const until = Math.min(this.position, newest, ...noticed);
    const unseen = (await list(until)).find(({ key }) => publishedUsOf(key) > this.#seenUs);
    this.position = unseen === undefined ? until : unseen.createRevision - 1;
    this.#resets.splice(0, noticed.length);
  }

  [Symbol.dispose](): void {
    this.#keys.off('historyReset', this.#reset);
    this.#signal.removeEventListener('abort', this.#dispose);
  }
}
