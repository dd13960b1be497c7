/** One stream of watches: which watcher each response is for, and what the server refuses. */
import type { Init } from '../../base/message-table.js';
import { type WatchCreateRequest, type WatchRequest, type WatchResponse, watchService } from '../../gen/api.js';
import { grpcCode } from '../../wire/grpc/service.js';
import type { Caller, Stream, StreamEvents } from '../caller.js';
import { EtcdError } from '../errors.js';
import { WatchCompactedError } from './compacted.js';

/** The id in answers to `askProgress`. */
const allWatches = -1;

/** One of the watches that a stream serves. */
export interface StreamWatch {
  request(watchId: number): Init<WatchCreateRequest>;
  created(): void;
  receive(response: WatchResponse): void;
}

export interface WatchStreamEvents<Watcher extends StreamWatch> {
  /** The server has accepted a watch. */
  served(): void;
  /** The server will never accept this watch. */
  refused(watcher: Watcher, cause: EtcdError): void;
  /** The stream has ended, unless that was asked for. */
  lost(cause: EtcdError | undefined): void;
  /**
   * The answer to `askProgress`: all watches have been sent everything up to this revision. Without this listener, each
   * watch receives the answer.
   */
  progressed?(revision: number): void;
}

export class WatchStream<Watcher extends StreamWatch> implements StreamEvents<WatchResponse> {
  readonly #stream: Stream<WatchRequest>;
  readonly #events: WatchStreamEvents<Watcher>;
  readonly #watchers = new Map<number, Watcher>();
  readonly #ids = new Map<Watcher, number>();
  /** Watches that the server has not answered yet. It answers in their order. */
  readonly #asked = new Set<number>();
  #nextId = 0;
  /** The server has accepted a watch. */
  #hasServed = false;
  /** Whether the server's answers to `askProgress` are true. */
  #isExact = true;
  #isOver = false;

  constructor(caller: Caller, events: WatchStreamEvents<Watcher>) {
    this.#events = events;
    this.#stream = caller.open(watchService.watch, this);
  }

  create(watcher: Watcher): void {
    const id = this.#nextId++;
    this.#watchers.set(id, watcher);
    this.#ids.set(watcher, id);
    this.#asked.add(id);
    this.#stream.send({ createRequest: watcher.request(id) });
  }

  /**
   * Asks for progress before there is a watch. A server that answers cannot be trusted: it is older than 3.4.25 or 3.5.8,
   * and would also answer while events are still on their way.
   */
  examine(): void {
    this.#stream.send({ progressRequest: {} });
  }

  /**
   * Asks the server how far the watches of this stream are. It answers only if all of them are current, and proxies never
   * do, so ask again if you must know.
   */
  askProgress(): void {
    if (this.#hasServed) this.#stream.send({ progressRequest: {} });
  }

  #progressed(response: WatchResponse): void {
    if (!this.#hasServed) this.#isExact = false;
    if (!this.#isExact) return;
    if (this.#events.progressed !== undefined) return this.#events.progressed(response.header?.revision ?? 0);
    // The events of a watch that has just begun may still follow.
    for (const [id, watcher] of this.#watchers) if (!this.#asked.has(id)) watcher.receive(response);
  }

  /** What the server still sends for this watcher is ignored. */
  cancel(watcher: Watcher): void {
    const watchId = this.#ids.get(watcher);
    if (watchId === undefined) return;
    this.#forget(watchId, watcher);
    this.#stream.send({ cancelRequest: { watchId } });
  }

  #forget(id: number, watcher: Watcher): void {
    this.#watchers.delete(id);
    this.#ids.delete(watcher);
  }

  close(): void {
    this.#isOver = true;
    this.#stream.cancel();
  }

  message(response: WatchResponse): void {
    if (this.#isOver) return;
    if (response.watchId === allWatches && !response.created && !response.canceled) return this.#progressed(response);
    // A watch that is refused at once has no id.
    const [oldest = response.watchId] = this.#asked;
    const id = response.created && response.canceled ? oldest : response.watchId;
    const watcher = this.#watchers.get(id);
    if (response.created) this.#asked.delete(id);
    if (watcher === undefined) return;
    if (response.canceled) this.#canceled(id, watcher, response);
    else if (response.created) {
      this.#hasServed = true;
      watcher.created();
      this.#events.served();
    } else watcher.receive(response);
  }

  #canceled(id: number, watcher: Watcher, { compactRevision, cancelReason }: WatchResponse): void {
    this.#forget(id, watcher);
    if (compactRevision > 0) return this.#events.refused(watcher, new WatchCompactedError(compactRevision));
    const cause = refusalOf(cancelReason);
    if (cause !== undefined) return this.#events.refused(watcher, cause);
    // Proxies do this when they lose their own watch.
    this.close();
    this.#events.lost(EtcdError.of('watchCanceled'));
  }

  /** The watches go on at another member. */
  silent(): void {
    if (this.#isOver) return;
    this.close();
    this.#events.lost(new EtcdError(grpcCode.unavailable, 'the server is not responding'));
  }

  ended(error: EtcdError | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#events.lost(error);
  }
}

const statusPattern = /^rpc error: code = \w+ desc = /;

/** The reason of a canceled watch as an error, if there is one. */
export function refusalOf(cancelReason: string): EtcdError | undefined {
  const text = cancelReason.replace(statusPattern, '');
  if (text === '') return undefined;
  const plain = new EtcdError(grpcCode.unknown, text);
  return plain.error === undefined ? plain : EtcdError.of(plain.error);
}
