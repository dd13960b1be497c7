/**
 * A client that takes a large response one part at a time, so that writes and compactions happen while it reads. It
 * sends any kind of request that returns keys: a range, a stream, a transaction, or a write with its previous values.
 */
import { create, type DescMessage, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { type Bytes, noBytes, utf8 } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import {
  DeleteRangeRequestSchema,
  DeleteRangeResponseSchema,
  RangeRequestSchema,
  type RangeResponse,
  RangeResponseSchema,
  RangeStreamResponseSchema,
  type RequestOpSchema,
  type ResponseOp,
  TxnRequestSchema,
  TxnResponseSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import type { NaiveRange, NaiveStore } from '../../server/fixtures/naive-store.js';
import type { RecordingCall } from '../../server/fixtures/recording-call.js';
import { errors } from '../../wire/errors.js';
import { assert } from '../checkers/checker.js';
import { factLine, fullRange, kvLine } from '../checkers/model.js';
import type { SimHost } from '../machine/host.js';
import type { RunInProcess } from './calls.js';
import { op } from './random-client.js';

export const readShapes = ['range', 'stream', 'readTxn', 'writeTxn', 'delete'] as const;
export type ReadShape = (typeof readShapes)[number];

export interface SlowReaderDeps {
  readonly random: Random;
  readonly host: SimHost;
  readonly enter: RunInProcess;
  readonly store: NaiveStore;
  /** The keys that exist or have existed, in order. */
  readonly keys: readonly string[];
}

/** An operation and its expected response, given the revisions `before` and `after` its transaction. */
interface PlannedOp {
  readonly op: MessageInitShape<typeof RequestOpSchema>;
  lines(before: number, after: number): string[];
}

export class SlowReader {
  readonly #deps: SlowReaderDeps;
  readonly #shape: ReadShape;
  readonly #revisionBefore: number;
  readonly #planned: readonly PlannedOp[];
  readonly #call: RecordingCall;
  #expected: readonly string[] = [];

  /** Sends the request. Nothing else may write until `computeExpected` has been called. */
  constructor(deps: SlowReaderDeps, shape: ReadShape) {
    this.#deps = deps;
    this.#shape = shape;
    this.#revisionBefore = deps.store.revision;
    this.#planned = this.#plan();
    this.#call = this.#send();
  }

  get ended(): boolean {
    return this.#call.ended;
  }

  /** Computes the expected response. Call it after the request has been applied. */
  computeExpected(): void {
    this.#expected = this.#planned.flatMap(({ lines }) => lines(this.#revisionBefore, this.#deps.store.revision));
  }

  readPart(): void {
    if (!this.ended) this.#deps.enter(this.#deps.host, () => this.#call.drain());
  }

  check(): void {
    const { status } = this.#call;
    // As in etcd, each chunk of a stream is a read of its own, which a compaction can fail.
    const wasCompacted = this.#shape === 'stream' && status?.text === errors.compacted.text;
    assert(wasCompacted || status?.code === 0, () => `a slow ${this.#shape} ended with ${status?.text}`);
    const found = this.#receivedLines();
    const expected = wasCompacted ? this.#expected.slice(0, found.length) : this.#expected;
    for (let at = 0; at < Math.max(found.length, expected.length); at++)
      assert(
        found[at] === expected[at],
        () => `a slow ${this.#shape}, line ${at}: found ${found[at]}, wanted ${expected[at]}`,
      );
  }

  #plan(): PlannedOp[] {
    const { random } = this.#deps;
    const reads = (when: 'before' | 'after') => Array.from({ length: 1 + random.below(3) }, () => this.#read(when));
    switch (this.#shape) {
      case 'range':
      case 'stream':
        return [this.#range('before')];
      case 'readTxn':
        return [...reads('before'), this.#range('before', { ...fullRange, limit: 0, revision: 0 })];
      case 'writeTxn':
        return [...reads('before'), random.oneIn(2) ? this.#put() : this.#delete(), ...reads('after')];
      case 'delete':
        return [this.#delete()];
    }
  }

  #read(when: 'before' | 'after'): PlannedOp {
    if (!this.#deps.random.oneIn(4)) return this.#range(when);
    const inner = [this.#range(when), this.#range(when)];
    return {
      op: op('requestTxn', { success: inner.map((each) => each.op) }),
      lines: (before, after) => inner.flatMap(({ lines }) => lines(before, after)),
    };
  }

  #range(when: 'before' | 'after', options = this.#drawOptions()): PlannedOp {
    const range = { ...this.#drawKeys(), ...options };
    return {
      op: op('requestRange', rangeRequest(range)),
      lines: (before, after) => {
        const result = this.#deps.store.range(range, when === 'before' ? before : after);
        if (typeof result === 'string') return [result];
        return [...result.kvs.map(factLine), `count ${result.count}, more ${result.more}`];
      },
    };
  }

  #put(): PlannedOp {
    const { random, keys, store } = this.#deps;
    const key = random.pick(keys);
    return {
      op: op('requestPut', { key: utf8(key), value: utf8('slow'), prevKv: true }),
      lines: (before) => store.keysOf(key, undefined, before).map(factLine),
    };
  }

  #delete(): PlannedOp {
    const { key, end } = this.#drawKeys();
    return {
      op: op('requestDeleteRange', { key: utf8(key), rangeEnd: utf8(end), prevKv: true }),
      lines: (before) => this.#deps.store.keysOf(key, end, before).map(factLine),
    };
  }

  /** Draws a range that covers most of the keys. */
  #drawKeys(): { key: string; end: string } {
    const { random, keys } = this.#deps;
    return { key: keys[random.below(50)] ?? '', end: keys.at(-1 - random.below(50)) ?? '' };
  }

  #drawOptions(): Omit<NaiveRange, 'key' | 'end'> {
    const { random, store, keys } = this.#deps;
    const oldest = Math.max(1, store.compacted);
    const anyRevision = () => oldest + random.below(store.revision - oldest + 1);
    const options = {
      ...fullRange,
      revision: random.oneIn(3) ? 0 : anyRevision(),
      limit: random.oneIn(4) ? keys.length - random.below(200) : 0,
      keysOnly: random.oneIn(4),
      countOnly: random.oneIn(15),
    };
    // A stream can be neither sorted nor filtered.
    if (this.#shape === 'stream' || random.oneIn(2)) return options;
    const filter = random.pick(['minMod', 'maxMod', 'minCreate', 'maxCreate']);
    return {
      ...options,
      order: 1 + random.below(2),
      target: random.below(5),
      [filter]: random.below(2) * anyRevision(),
    };
  }

  #send(): RecordingCall {
    const { request } = this.#planned[0]?.op ?? {};
    if (this.#shape === 'readTxn' || this.#shape === 'writeTxn')
      return this.#open('Txn', encoded(TxnRequestSchema, { success: this.#planned.map((each) => each.op) }));
    if (request?.case === 'requestDeleteRange')
      return this.#open('DeleteRange', encoded(DeleteRangeRequestSchema, request.value));
    const range = encoded(RangeRequestSchema, request?.case === 'requestRange' ? request.value : {});
    return this.#open(this.#shape === 'stream' ? 'RangeStream' : 'Range', range);
  }

  /** Opens a call that applies backpressure after each part or message. */
  #open(method: string, request: Bytes): RecordingCall {
    const { host, enter } = this.#deps;
    const call = host.call(`/etcdserverpb.KV/${method}`);
    for (const name of ['send', 'sendPart'] as const) {
      const send = call[name].bind(call);
      call[name] = (bytes, start, end) => {
        send(bytes, start, end);
        call.writable = false;
      };
    }
    enter(host, () => call.write(request));
    return call;
  }

  #receivedLines(): string[] {
    const { sent } = this.#call;
    const [first = noBytes] = sent;
    switch (this.#shape) {
      case 'range':
        return rangeLines(fromBinary(RangeResponseSchema, first));
      case 'stream':
        return sent.flatMap((bytes) => {
          const { rangeResponse: chunk } = fromBinary(RangeStreamResponseSchema, bytes);
          return chunk?.header === undefined ? (chunk?.kvs ?? []).map(kvLine) : rangeLines(chunk);
        });
      case 'readTxn':
      case 'writeTxn':
        return fromBinary(TxnResponseSchema, first).responses.flatMap(opLines);
      case 'delete':
        return fromBinary(DeleteRangeResponseSchema, first).prevKvs.map(kvLine);
    }
  }
}

const encoded = <Schema extends DescMessage>(schema: Schema, fields: MessageInitShape<Schema>): Bytes =>
  toBinary(schema, create(schema, fields));

function rangeRequest(range: NaiveRange): MessageInitShape<typeof RangeRequestSchema> {
  return {
    key: utf8(range.key),
    rangeEnd: utf8(range.end ?? ''),
    revision: BigInt(range.revision),
    limit: BigInt(range.limit),
    sortOrder: range.order,
    sortTarget: range.target,
    keysOnly: range.keysOnly,
    countOnly: range.countOnly,
    minModRevision: BigInt(range.minMod),
    maxModRevision: BigInt(range.maxMod),
    minCreateRevision: BigInt(range.minCreate),
    maxCreateRevision: BigInt(range.maxCreate),
  };
}

const rangeLines = ({ kvs, count, more }: RangeResponse) => [...kvs.map(kvLine), `count ${count}, more ${more}`];

function opLines({ response }: ResponseOp): string[] {
  if (response.case === 'responseRange') return rangeLines(response.value);
  if (response.case === 'responseTxn') return response.value.responses.flatMap(opLines);
  if (response.case === 'responseDeleteRange') return response.value.prevKvs.map(kvLine);
  return response.value?.prevKv === undefined ? [] : [kvLine(response.value.prevKv)];
}
