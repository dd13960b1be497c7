/**
 * A client's watch that survives server restarts, by resuming from its next revision on a new process. It compares each
 * response with the history: every event arrives once and in order, and no revision is split. A progress notification
 * never passes an event that has not arrived, and never goes backwards.
 */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { noBytes } from '../../base/bytes.js';
import { WatchRequestSchema, type WatchResponse, WatchResponseSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { type Event, Event_EventType as EventType, type KeyValue } from '../../gen/mvccpb/kv_pb.js';
import { keyBytes, keyText } from '../../server/fixtures/key-text.js';
import type { Fact } from '../../server/fixtures/naive-store.js';
import { errors } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { assert, assertEq, type Checker } from '../checkers/checker.js';
import { factLine, kvLine } from '../checkers/model.js';
import type { SimHost } from '../machine/host.js';
import type { SimCall } from './calls.js';

export interface WatchedKeys {
  readonly key: string;
  /** As in the model: undefined for a single key, empty for all keys from `key` on. */
  readonly end: string | undefined;
  readonly prevKv?: boolean;
}

export class WatchClient {
  events = 0;
  compactions = 0;
  /** When the current call was opened. */
  openedMs = 0;
  readonly #checker: Checker;
  readonly #keys: WatchedKeys;
  /** The next revision to receive, or 0 to start from the server's current revision. */
  #next: number;
  #call: SimCall | undefined;
  #readCount = 0;
  /** The newest revision that the current call has reported. */
  #reportedRevision = 0;
  /** The process that serves the watch; undefined if that process has ended. */
  host: SimHost | undefined;

  constructor(checker: Checker, keys: WatchedKeys, next: number) {
    this.#checker = checker;
    this.#keys = keys;
    this.#next = next;
  }

  get call(): SimCall | undefined {
    return this.#call;
  }

  /** The revision of the oldest event that has not arrived. */
  get oldestMissing(): number | undefined {
    const { key, end } = this.#keys;
    return this.#next === 0 ? undefined : this.#checker.events(key, end, this.#next, this.#checker.revision)[0]?.main;
  }

  /** Whether all events so far have arrived. */
  get caughtUp(): boolean {
    return this.#next > 0 && this.oldestMissing === undefined;
  }

  /** Opens the watch again. `call` is a new call of the watch method on `host`. */
  open(host: SimHost, call: SimCall): void {
    this.close();
    this.host = host;
    this.#call = call;
    this.openedMs = this.#checker.nowMs();
    const { key, end, prevKv = false } = this.#keys;
    const rangeEnd = end === undefined ? noBytes : Uint8Array.of(0);
    const value = { key: keyBytes(key), rangeEnd, startRevision: BigInt(this.#next), progressNotify: true, prevKv };
    this.#readCount = this.#reportedRevision = 0;
    this.#send({ case: 'createRequest', value });
  }

  requestProgress(): void {
    this.#send({ case: 'progressRequest', value: {} });
  }

  /** Closes the watch. Pass false if the server process has exited, so that there is no call to cancel. */
  close(shouldCancel = true): void {
    const call = this.#call;
    this.#call = undefined;
    this.host = undefined;
    if (shouldCancel) call?.cancel();
  }

  poll(): void {
    const call = this.#call;
    if (call === undefined) return;
    for (; this.#readCount < call.sent.length; this.#readCount++) {
      const response = fromBinary(WatchResponseSchema, call.sent[this.#readCount] ?? noBytes);
      if (response.canceled) return this.#onCompacted(response);
      this.#checkResponse(response);
    }
    if (!call.ended) return;
    const { code, text = '' } = call.status ?? {};
    assert(
      code === grpcCode.unavailable || text === errors.notSupportedForLearner.text,
      () => `a watch ended: ${text}`,
    );
    this.close(false);
  }

  #checkResponse({ header, created, events }: WatchResponse): void {
    const revision = Number(header?.revision ?? 0n);
    assert(revision <= this.#checker.revision, () => `a watch is told of revision ${revision}`);
    if (created) {
      if (this.#next === 0) this.#next = revision + 1;
      this.#reportedRevision = revision;
      return;
    }
    const to = events.length === 0 ? revision : Number(events.at(-1)?.kv?.modRevision ?? 0n);
    assert(
      events.length > 0 || to >= this.#reportedRevision,
      () => `the progress of a watch goes back from ${this.#reportedRevision} to ${to}`,
    );
    this.#reportedRevision = Math.max(this.#reportedRevision, to);
    const expected = this.#checker.events(this.#keys.key, this.#keys.end, this.#next, to);
    assertEq(`events from ${this.#next} to ${to}`, events.map(eventLine).join(', '), expected.map(factLine).join(', '));
    if (this.#keys.prevKv) for (const [at, event] of expected.entries()) this.#checkPrevious(event, events[at]?.prevKv);
    this.events += events.length;
    this.#next = Math.max(this.#next, to + 1);
    this.#checker.checkRevision(revision, 0);
  }

  /** Handles a cancellation due to compaction. Like real clients, resumes at the oldest remaining revision. */
  #onCompacted({ compactRevision, cancelReason }: WatchResponse): void {
    const compacted = Number(compactRevision);
    const isValid = this.#next < compacted && compacted <= this.#checker.model.store.compacted;
    assert(isValid, () => `a watch from ${this.#next} is canceled at ${compacted}: ${cancelReason}`);
    this.compactions++;
    this.#next = compacted;
    this.close();
  }

  /** As in etcd, an event lacks the previous value if the revision before it has been compacted. */
  #checkPrevious(event: Fact, found: KeyValue | undefined): void {
    if (found === undefined && event.main <= this.#checker.model.store.compacted) return;
    const prev = this.#checker.previousChange(event);
    assertEq(`the value before ${factLine(event)}`, found ? kvLine(found) : 'none', prev ? factLine(prev) : 'none');
  }

  #send(requestUnion: WatchRequestUnion): void {
    this.#call?.write(toBinary(WatchRequestSchema, create(WatchRequestSchema, { requestUnion })));
  }
}

type WatchRequestUnion = NonNullable<
  NonNullable<Parameters<typeof create<typeof WatchRequestSchema>>[1]>['requestUnion']
>;

function eventLine({ type, kv }: Event): string {
  if (kv === undefined) return '';
  return type === EventType.DELETE ? `${keyText(kv.key)} gone ${kv.modRevision}` : kvLine(kv);
}
