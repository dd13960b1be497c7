/**
 * `Observe`: streams an election's leader and its value, and sends them again whenever one of them changes.
 *
 *     find the leader --(found)--> watch its key --(deleted)--> find the leader
 *       +---(none)--> watch for a put under the name --> watch that key
 */

import type { CallPermission } from '../auth/call-permission.js';
import { needsLogin } from '../auth/guard.js';
import type { Bytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { endOfKey, rangeEndOfPrefix } from '../base/keys/range-ends.js';
import type { EventBatch } from '../mvcc/watch/event-batch.js';
import { variantBit, type Watcher, type WatchSink, type WatchStream } from '../mvcc/watch/watcher.js';
import { type ErrorName, errors } from '../wire/errors.js';
import { type Call, grpcCode } from '../wire/grpc/service.js';
import { keyOfKeyValue } from '../wire/messages/key-value.js';
import type { Acquisition } from './acquisition.js';
import { BlockingCall } from './blocking-method.js';
import type { Responder } from './responder.js';

const kvTag = 0x12;

/** Encodes a `LeaderResponse`: a header, and the leader's `KeyValue` as the store holds it. */
export function leaderResponse(responder: Responder, revision: number, kv: Bytes): Bytes {
  const writer = responder.startResponse(revision);
  responder.header.write(writer);
  writer.bytesField(kvTag, kv, 0, kv.length);
  return writer.copy();
}

export class Observer extends BlockingCall implements WatchSink {
  readonly #acquisition: Acquisition;
  readonly #call: Call;
  readonly #prefix: Bytes;
  readonly #permission: CallPermission;
  readonly #stream: WatchStream;
  /** Undefined until the first search for the leader has ended. */
  #watching: 'anyPut' | 'leader' | 'nothing' | undefined;

  constructor(acquisition: Acquisition, call: Call, prefix: Bytes) {
    super();
    this.#acquisition = acquisition;
    this.#call = call;
    this.#prefix = prefix;
    this.#permission = acquisition.permission(prefix, rangeEndOfPrefix(prefix));
    this.#stream = acquisition.deps.hub.open(this);
    this.#findLeader();
  }

  get writable(): boolean {
    return this.#call.writable;
  }

  cancel(): void {
    this.#acquisition.releaseWatch();
    this.#acquisition.deps.hub.close(this.#stream);
  }

  override drained(): void {
    this.#acquisition.deps.hub.drained(this.#stream);
  }

  #findLeader(): void {
    this.#acquisition.firstCreated(this.#prefix, {
      done: ({ found, revision }) => {
        if (this.#call.ended) return;
        if (found === undefined) this.#watch('anyPut', this.#prefix, revision + 1);
        else this.#sendLeader(found.kv, revision);
      },
      failed: (error) => this.#end(error),
    });
  }

  /** Sends a leader, and watches its key from the next revision on. */
  #sendLeader(kv: Bytes, revision: number): void {
    const key = keyOfKeyValue(kv);
    check(key !== undefined, 'a stored value can be decoded');
    this.#send(kv, revision);
    this.#watch('leader', key, revision + 1);
  }

  #send(kv: Bytes, revision: number): void {
    const response = leaderResponse(this.#acquisition.deps.responder, revision, kv);
    this.#call.send(response, 0, response.length, true);
  }

  #watch(target: 'anyPut' | 'leader', key: Bytes, startRevision: number): void {
    this.#watching = target;
    const range =
      target === 'leader'
        ? { key, end: endOfKey(key), variant: 0 }
        : { key, end: rangeEndOfPrefix(key), variant: variantBit.noDelete };
    const request = { ...range, startRevision, id: 0, progressNotify: false, fragment: false };
    this.#acquisition.deps.hub.watch(this.#stream, request);
  }

  events(watcher: Watcher, batch: EventBatch): void {
    const { hub } = this.#acquisition.deps;
    const { error } = this.#permission;
    if (error !== undefined) return this.#end(error);
    if (this.#watching === 'anyPut') {
      const first = batch.indexAt(0);
      hub.cancel(this.#stream, watcher.id);
      this.#sendLeader(batch.keyValueOf(first), batch.mainOf(first));
      return;
    }
    for (let i = 0; i < batch.encodedCount; i++) {
      const index = batch.indexAt(i);
      if (batch.isTombstone(index)) {
        this.#watching = 'nothing';
        hub.cancel(this.#stream, watcher.id);
        this.#findLeader();
        return;
      }
      this.#send(batch.keyValueOf(index), batch.revision);
    }
  }

  compacted(): void {
    this.#end('compacted');
  }

  /** Ends the stream: with Unavailable if the client can retry, and otherwise without an error, as in etcd. */
  #end(error: ErrorName): void {
    if (this.#call.ended) return;
    this.cancel();
    const { code, text } = errors[error];
    const hasLostLogin = needsLogin(error) && this.#watching !== undefined;
    if (hasLostLogin || error === 'compacted' || code === grpcCode.unavailable)
      this.#call.fail(grpcCode.unavailable, `${text}; observe the election again`);
    else this.#call.end();
  }
}
