/** A v2 watch: both the receiver of the request and its entry in `Watchers`. It has no timeout. */
import type { Bytes } from '../../base/bytes.js';
import type { V2Event } from '../../v2/event.js';
import type { Watcher, Watchers } from '../../v2/watchers.js';
import type { Exchange, Receiver } from '../exchange.js';

/** The limit on queued events for a slow client. Source: etcd's buffer for each watcher. */
const unreadMax = 100;
/** The queue is also limited in bytes, because one event may be several megabytes. */
const unreadBytesMax = 32 << 20;

type Watched = Pick<Watcher, 'path' | 'recursive' | 'stream'>;

export class LongPoll implements Receiver, Watcher {
  readonly isLongLived = true;
  readonly #exchange: Exchange;
  readonly #watchers: Watchers;
  readonly path: string;
  readonly recursive: boolean;
  readonly stream: boolean;
  /** Set before it is added to the watchers. */
  since = 0;
  #unread: Bytes[] | undefined;
  #unreadBytes = 0;

  constructor(exchange: Exchange, watchers: Watchers, { path, recursive, stream }: Watched) {
    this.#exchange = exchange;
    this.#watchers = watchers;
    this.path = path;
    this.recursive = recursive;
    this.stream = stream;
  }

  get connection(): object | undefined {
    return this.#exchange.head.connection;
  }

  notify({ line }: V2Event): void {
    const exchange = this.#exchange;
    // Access was revoked. The status is already sent, so end the response; the next request gets the error.
    if (!exchange.isAllowed()) return this.onClear();
    if (!this.stream) return exchange.end(line);
    if (exchange.writable && this.#unread === undefined) return exchange.write(line);
    this.#unread ??= [];
    this.#unread.push(line);
    this.#unreadBytes += line.length;
    if (this.#unread.length > unreadMax || this.#unreadBytes > unreadBytesMax) this.onClear();
  }

  drained(): void {
    const unread = this.#unread ?? [];
    this.#unread = undefined;
    this.#unreadBytes = 0;
    for (const line of unread) this.#exchange.write(line);
  }

  onClear(): void {
    this.#unread = undefined;
    this.#watchers.remove(this);
    this.#exchange.end();
  }

  /** As in etcd, the response is aborted, so that the client cannot mistake it for an empty result. */
  onShutdown(): void {
    this.#watchers.remove(this);
    this.#exchange.abort();
  }

  /** As in Go's server, a half-close counts as a disconnect. */
  halfClosed(): void {
    this.onClear();
  }

  canceled(): void {
    this.#watchers.remove(this);
  }
}
