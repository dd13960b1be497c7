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
import { endOfKey, rangeEndOfPrefix } from '../base/range-ends.js';
import type { EventBatch } from '../mvcc/watch/event-batch.js';
import { variantBit, type Watcher, type WatchSink, type WatchStream } from '../mvcc/watch/watcher.js';
import { type ErrorName, errors } from '../wire/errors.js';
import { type Call, grpcCode } from '../wire/grpc/service.js';
import { keyOfKeyValue } from '../wire/messages/key-value.js';
import type { Acquisition } from './acquisition.js';
import type { Answers } from './answers.js';
import { BlockingCall } from './blocking-method.js';

const kvTag = 0x12;

/** Encodes a `LeaderResponse`: a header, and the leader's `KeyValue` as the store holds it. */
export function leaderResponse(answers: Answers, revision: number, kv: Bytes): Bytes {
  const writer = answers.begin(revision);
  answers.header.write(writer);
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
    this.#stream = acquisition.parts.hub.open(this);
    this.#look();
  }

  get writable(): boolean {
    return this.#call.writable;
  }

  cancel(): void {
    this.#acquisition.uncount();
    this.#acquisition.parts.hub.close(this.#stream);
  }

  override drained(): void {
    this.#acquisition.parts.hub.drained(this.#stream);
  }

  #look(): void {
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
    const response = leaderResponse(this.#acquisition.parts.answers, revision, kv);
    this.#call.send(response, 0, response.length, true);
  }

  #watch(what: 'anyPut' | 'leader', key: Bytes, startRevision: number): void {
    this.#watching = what;
    const range =
      what === 'leader'
        ? { key, end: endOfKey(key), variant: 0 }
        : { key, end: rangeEndOfPrefix(key), variant: variantBit.noDelete };
    const wanted = { ...range, startRevision, id: 0, progressNotify: false, fragment: false };
    this.#acquisition.parts.hub.watch(this.#stream, wanted);
  }

  events(watcher: Watcher, batch: EventBatch): void {
    const { hub } = this.#acquisition.parts;
    const { refusal } = this.#permission;
    if (refusal !== undefined) return this.#end(refusal);
    if (this.#watching === 'anyPut') {
      const first = batch.sentAt(0);
      hub.cancel(this.#stream, watcher.id);
      this.#sendLeader(batch.keyValueOf(first), batch.mainOf(first));
      return;
    }
    for (let i = 0; i < batch.encoded; i++) {
      const place = batch.sentAt(i);
      if (batch.isTombstone(place)) {
        this.#watching = 'nothing';
        hub.cancel(this.#stream, watcher.id);
        this.#look();
        return;
      }
      this.#send(batch.keyValueOf(place), batch.revision);
    }
  }

  compacted(): void {
    this.#end('compacted');
  }

  /** A client that can resume gets Unavailable. For one without access, the stream ends without an error, as in etcd. */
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
