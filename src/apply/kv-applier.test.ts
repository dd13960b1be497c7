// Proves: random puts, deletions and nested transactions have the same effect and response as a plain implementation of
// etcd's rules, in one slice or in many. Nothing is visible between slices. Refusals come in etcd's order and change
// nothing.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { type Bytes, concatBytes, noBytes } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import { type LeaseId, noLease } from '../base/ids.js';
import type { Random } from '../base/random.js';
import type { Work } from '../base/tasks/work.js';
import {
  type Compare,
  DeleteRangeRequestSchema,
  DeleteRangeResponseSchema,
  PutRequestSchema,
  PutResponseSchema,
  type RequestOp,
  RequestOpSchema,
  type ResponseOp,
  type TxnRequest as TxnMessage,
  TxnRequestSchema,
  type TxnResponse,
  TxnResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import { type KeyValue, KeyValueSchema } from '../gen/mvccpb/kv_pb.js';
import type { LeaseAttachments } from '../mvcc/lease-attachments.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { PlainIndex } from '../mvcc/plain-index.js';
import { RangeCursor } from '../mvcc/range-cursor.js';
import { Store } from '../mvcc/store.js';
import { readFullBody } from '../rpc/deferred-ranges.js';
import { type Fact, NaiveStore } from '../server/fixtures/naive-store.js';
import { DeleteRangeRequest, PutRequest, RangeRequest } from '../wire/messages/kv-requests.js';
import { TxnRequest } from '../wire/messages/txn-request.js';
import { Writer } from '../wire/proto/writer.js';
import { noResponseLimits } from './deferral.js';
import { KvApplier } from './kv-applier.js';
import type { Outcome } from './outcome.js';

const leases: LeaseAttachments = { has: (lease) => lease === 7n, attach: () => {}, detach: () => {} };

const bytesOf = (text: string) => Uint8Array.from(Buffer.from(text, 'latin1'));
const textOf = (bytes: Bytes) => Buffer.from(bytes).toString('latin1');

class Pair {
  readonly naive = new NaiveStore();
  readonly store = new Store({ index: new PlainIndex(), values: new MemoryValues(), leases });
  kv = new KvApplier(this.store, Number.POSITIVE_INFINITY);
  slices = 0;

  /** `slice` returns the budget of the next slice. */
  constructor(readonly slice = () => Number.POSITIVE_INFINITY) {}

  holdAtMost(bufferedBytesMax: number): void {
    const limits = { ...noResponseLimits, bufferedBytesMax };
    this.kv = new KvApplier(this.store, Number.POSITIVE_INFINITY, undefined, undefined, limits);
  }

  run(work: Work<Outcome>): Outcome {
    const before = this.seen();
    for (;;) {
      this.kv.budget.left = this.slice();
      const step = work.next();
      if (step.done === true) return step.value;
      this.slices++;
      this.store.suspend();
      deepEqual(this.seen(), before);
    }
  }

  /** The state that readers see. */
  seen(): unknown {
    const cursor = new RangeCursor(this.store);
    equal(cursor.open(everything), undefined);
    cursor.plan();
    const response = new Writer();
    cursor.write(response);
    const gets = keys.map((key) => this.store.get(bytesOf(key))?.slice());
    return [this.store.revision, gets, cursor.count, response.copy()];
  }

  put(init: Parameters<typeof create<typeof PutRequestSchema>>[1], kv = this.kv): Outcome {
    const request = new PutRequest();
    const bytes = toBinary(PutRequestSchema, create(PutRequestSchema, init));
    equal(request.decode(bytes, 0, bytes.length), 0);
    return kv.put(request);
  }

  deleteRange(init: Parameters<typeof create<typeof DeleteRangeRequestSchema>>[1]): Outcome {
    const request = new DeleteRangeRequest();
    const bytes = toBinary(DeleteRangeRequestSchema, create(DeleteRangeRequestSchema, init));
    equal(request.decode(bytes, 0, bytes.length), 0);
    return this.run(this.kv.deleteRange(request));
  }

  txn(message: TxnMessage, hasWaiter = true): Outcome {
    const request = new TxnRequest();
    const bytes = toBinary(TxnRequestSchema, message);
    equal(request.decode(bytes, 0, bytes.length), 0);
    return this.run(this.kv.txn(request, hasWaiter));
  }
}

const keys = ['a', 'b', 'c', 'd', 'e'];
const everything = new RangeRequest();
everything.bytes = bytesOf('a\0');
everything.keyEnd = everything.rangeEndStart = 1;
everything.rangeEndEnd = 2;
const ends = ['', '', '', '\0', 'c', 'z', 'a'];

function drawOps(random: Random, depth: number): RequestOp[] {
  return Array.from({ length: random.below(4) }, () => create(RequestOpSchema, { request: drawOp(random, depth) }));
}

function drawOp(
  random: Random,
  depth: number,
): NonNullable<Parameters<typeof create<typeof RequestOpSchema>>[1]>['request'] & {} {
  const key = bytesOf(random.pick(keys));
  const rangeEnd = bytesOf(random.pick(ends));
  const prevKv = random.oneIn(2);
  switch (random.below(depth > 2 ? 3 : 4)) {
    case 0:
      return {
        case: 'requestRange',
        value: { key, rangeEnd, limit: BigInt(random.below(3)), keysOnly: random.oneIn(4) },
      };
    case 1: {
      const [ignoreValue, ignoreLease] = [random.oneIn(6), random.oneIn(6)];
      const value = ignoreValue ? bytesOf('') : bytesOf(random.pick(['', 'x', 'yy']));
      const lease = ignoreLease || random.oneIn(2) ? 0n : random.oneIn(12) ? 8n : 7n;
      return { case: 'requestPut', value: { key, value, lease, prevKv, ignoreValue, ignoreLease } };
    }
    case 2:
      return { case: 'requestDeleteRange', value: { key, rangeEnd, prevKv } };
    default:
      return { case: 'requestTxn', value: drawTxn(random, depth + 1) };
  }
}

function drawTxn(random: Random, depth = 0): TxnMessage {
  const compare = Array.from({ length: random.below(3) }, () => ({
    key: bytesOf(random.pick(keys)),
    rangeEnd: bytesOf(random.pick(ends)),
    target: random.below(6),
    result: random.below(5),
    targetUnion: random.pick([
      { case: 'version' as const, value: BigInt(random.below(3)) },
      { case: 'createRevision' as const, value: BigInt(random.below(9)) },
      { case: 'modRevision' as const, value: BigInt(random.below(9)) },
      { case: 'value' as const, value: bytesOf(random.pick(['', 'x', 'yy'])) },
      { case: 'lease' as const, value: random.pick([0n, 7n]) },
    ]),
  }));
  return create(TxnRequestSchema, { compare, success: drawOps(random, depth), failure: drawOps(random, depth) });
}

const endOf = (end: Bytes) => (end.length === 0 ? undefined : textOf(end) === '\0' ? '' : textOf(end));

/** A plain implementation of transactions, on the plain store. */
class Plainly {
  readonly naive: NaiveStore;
  readonly path = new Map<TxnMessage, boolean>();
  readonly put = new Set<string>();

  constructor(naive: NaiveStore) {
    this.naive = naive;
  }

  choose(txn: TxnMessage): void {
    this.path.set(
      txn,
      txn.compare.every((each) => this.holds(each)),
    );
    for (const op of this.chosen(txn)) if (op.request.case === 'requestTxn') this.choose(op.request.value);
  }

  chosen(txn: TxnMessage): RequestOp[] {
    return this.path.get(txn) === true ? txn.success : txn.failure;
  }

  holds(compare: Compare): boolean {
    const facts = this.naive.keysOf(textOf(compare.key), endOf(compare.rangeEnd), this.naive.revision);
    if (facts.length === 0 && compare.target === 3) return false;
    const none = { key: '', main: 0, sub: 0, value: '', create: 0, version: 0, lease: 0n };
    return (facts.length === 0 ? [none] : facts).every((fact) => {
      const names = ['version', 'createRevision', 'modRevision', 'value', 'lease'];
      const operand = compare.targetUnion.case === names[compare.target] ? compare.targetUnion.value : undefined;
      const actual = [fact.version, fact.create, fact.main, fact.value, Number(fact.lease)][compare.target];
      const other = operand instanceof Uint8Array ? textOf(operand) : Number(operand ?? 0);
      const expected = compare.target === 3 && operand === undefined ? '' : other;
      const less = compare.target <= 4 && (actual ?? 0) < expected;
      const greater = compare.target <= 4 && (actual ?? 0) > expected;
      return [!less && !greater, greater, less, less || greater, true][compare.result] === true;
    });
  }

  /** The first rejection on the chosen branches. `isDeleted` tells what the operations before did to a key. */
  check(
    txn: TxnMessage,
    isDeleted: (key: string) => boolean | undefined = () => undefined,
  ): [string | undefined, typeof isDeleted] {
    let known = isDeleted;
    for (const op of this.chosen(txn)) {
      const before = known;
      if (op.request.case === 'requestPut') {
        const { key, lease, ignoreValue, ignoreLease } = op.request.value;
        const alive = !(known(textOf(key)) ?? this.naive.at(textOf(key), this.naive.revision) === undefined);
        if (lease === 8n) return ['leaseNotFound', known];
        if ((ignoreValue || ignoreLease) && !alive) return ['keyNotFound', known];
        known = (each) => (each === textOf(key) ? false : before(each));
      } else if (op.request.case === 'requestDeleteRange') {
        const [key, end] = [textOf(op.request.value.key), endOf(op.request.value.rangeEnd)];
        const covers = (each: string) => (end === undefined ? each === key : each >= key && (end === '' || each < end));
        known = (each) => (covers(each) ? true : before(each));
      } else if (op.request.case === 'requestTxn') {
        const [error, after] = this.check(op.request.value, known);
        if (error !== undefined) return [error, known];
        known = after;
      }
    }
    return [undefined, known];
  }

  execute(txn: TxnMessage): unknown[] {
    return this.chosen(txn).map(({ request }) => {
      const { naive } = this;
      switch (request.case) {
        case 'requestRange': {
          const { key, rangeEnd, limit, keysOnly } = request.value;
          const plain = {
            revision: 0,
            order: 0,
            target: 0,
            countOnly: false,
            minMod: 0,
            maxMod: 0,
            minCreate: 0,
            maxCreate: 0,
          };
          const query = { ...plain, key: textOf(key), end: endOf(rangeEnd), limit: Number(limit), keysOnly };
          const response = naive.range(query, naive.inner);
          if (typeof response === 'string') throw new Error(response);
          return { revision: naive.inner, ...response, kvs: response.kvs.map(show) };
        }
        case 'requestPut': {
          const { key, value, lease, prevKv, ignoreValue, ignoreLease } = request.value;
          const before = naive.at(textOf(key), naive.inner);
          const put = ignoreValue ? (before?.value ?? '') : textOf(value);
          naive.put(textOf(key), put, ignoreLease ? (before?.lease ?? 0n) : lease);
          return { revision: naive.inner, prev: prevKv && before ? show(before) : undefined };
        }
        case 'requestDeleteRange': {
          const { key, rangeEnd, prevKv } = request.value;
          const prevs = prevKv ? naive.keysOf(textOf(key), endOf(rangeEnd), naive.inner).map(show) : [];
          const deleted = naive.delete(textOf(key), endOf(rangeEnd));
          return { revision: naive.inner, deleted, prevs };
        }
        case 'requestTxn':
          return { succeeded: this.path.get(request.value), responses: this.execute(request.value) };
        default:
          throw new Error('no operation');
      }
    });
  }
}

const show = (fact: Fact) => `${fact.key}=${fact.value} ${fact.create}/${fact.main}/${fact.version} ${fact.lease}`;

const showKv = (kv: KeyValue) =>
  `${textOf(kv.key)}=${textOf(kv.value)} ${kv.createRevision}/${kv.modRevision}/${kv.version} ${kv.lease}`;

function readable({ response }: ResponseOp): unknown {
  switch (response.case) {
    case 'responseRange': {
      const { header, kvs, more, count } = response.value;
      return { revision: Number(header?.revision), kvs: kvs.map(showKv), more, count: Number(count) };
    }
    case 'responsePut': {
      const { header, prevKv } = response.value;
      return { revision: Number(header?.revision), prev: prevKv && showKv(prevKv) };
    }
    case 'responseDeleteRange': {
      const { header, deleted, prevKvs } = response.value;
      return { revision: Number(header?.revision), deleted: Number(deleted), prevs: prevKvs.map(showKv) };
    }
    case 'responseTxn':
      equal(response.value.header?.revision, 0n);
      return { succeeded: response.value.succeeded, responses: response.value.responses.map(readable) };
    default:
      throw new Error('no response');
  }
}

/**
 * Whether no key is put twice, or both put and deleted. Validation rejects other transactions before they get to the
 * store. The only exception is a deletion with an open end before a put of a key that it deletes.
 */
function isLegal(plainly: Plainly, txn: TxnMessage, put: Set<string>, deleted: ((key: string) => boolean)[]): boolean {
  return plainly.chosen(txn).every(({ request }) => {
    if (request.case === 'requestTxn') return isLegal(plainly, request.value, put, deleted);
    if (request.case === 'requestDeleteRange') {
      const [key, end] = [textOf(request.value.key), endOf(request.value.rangeEnd)];
      const covers = (each: string) => (end === undefined ? each === key : each >= key && (end === '' || each < end));
      if (end !== '') deleted.push(covers);
      return ![...put].some(covers);
    }
    if (request.case !== 'requestPut') return true;
    const key = textOf(request.value.key);
    const first = !put.has(key);
    put.add(key);
    return first && !deleted.some((covers) => covers(key));
  });
}

test('random transactions', () => {
  let [applied, slices, deferred] = [0, 0, 0];
  forSeeds(240, (random) => {
    const pair = random.oneIn(2) ? new Pair() : new Pair(() => random.below(20));
    if (random.oneIn(2)) pair.holdAtMost(random.below(40));
    for (let turn = 0; turn < 30; turn++) {
      const message = drawTxn(random);
      const plainly = new Plainly(pair.naive);
      plainly.choose(message);
      if (!isLegal(plainly, message, new Set(), [])) continue;
      const hasWaiter = !random.oneIn(5);
      const outcome = pair.txn(message, hasWaiter);
      const [error] = plainly.check(message);
      if (error !== undefined) {
        deepEqual(outcome, { kind: 'rejected', error, revision: pair.naive.revision });
        continue;
      }
      applied++;
      const responses = plainly.execute(message);
      pair.naive.end();
      if (outcome.kind !== 'txn' && outcome.kind !== 'largeRead') throw new Error(outcome.kind);
      if (outcome.kind === 'largeRead') deferred++;
      equal(outcome.revision, pair.naive.revision);
      if (!hasWaiter) continue;
      const response: TxnResponse = fromBinary(TxnResponseSchema, readFullBody(pair.store, outcome.body));
      equal(response.succeeded, plainly.path.get(message));
      deepEqual(response.responses.map(readable), responses);
    }
    slices += pair.slices;
    const state = (facts: readonly Fact[]) => facts.map(show);
    const alive = pair.naive.keysOf('', '', pair.naive.revision);
    deepEqual(
      state(alive),
      keys.flatMap((key) => {
        const stored = pair.store.get(bytesOf(key));
        return stored === undefined ? [] : [showKv(decodeKv(stored))];
      }),
    );
  });
  equal(deferred > 100, true);
  equal(applied > 1000 && slices > 1000, true, `${applied} transactions were applied, ${slices} slices`);
});

const decodeKv = (stored: Bytes) => fromBinary(KeyValueSchema, stored);

test('a put is refused for its lease first, and then for a missing key', () => {
  const pair = new Pair();
  const rejected = (error: string) => ({ kind: 'rejected', error, revision: pair.store.revision });
  const key = bytesOf('k');
  deepEqual(pair.put({ key, lease: 8n, ignoreValue: true }), rejected('leaseNotFound'));
  deepEqual(pair.put({ key, lease: 7n, ignoreValue: true }), rejected('keyNotFound'));
  deepEqual(pair.put({ key, ignoreLease: true }), rejected('keyNotFound'));
  deepEqual(pair.put({ key, value: bytesOf('v'), prevKv: true }), { kind: 'put', revision: 2, prevKv: undefined });
  deepEqual(pair.put({ key, ignoreValue: true, lease: 7n }), { kind: 'put', revision: 3, prevKv: undefined });
  const outcome = pair.put({ key, value: bytesOf('w'), ignoreLease: true, prevKv: true });
  equal(outcome.kind === 'put' && outcome.prevKv && showKv(decodeKv(outcome.prevKv)), 'k=v 2/3/2 7');
  equal(showKv(decodeKv(pair.store.get(key) as Bytes)), 'k=w 2/4/3 7');
});

test('a deletion returns what it deleted, and deleting nothing changes nothing', () => {
  const pair = new Pair();
  for (const key of ['a', 'b', 'c']) pair.put({ key: bytesOf(key), value: bytesOf(key) });
  const outcome = pair.deleteRange({ key: bytesOf('b'), rangeEnd: bytesOf('\0'), prevKv: true });
  if (outcome.kind !== 'deleteRange') throw new Error(outcome.kind);
  const { deleted, prevKvs } = fromBinary(DeleteRangeResponseSchema, concatBytes(outcome.body));
  deepEqual(prevKvs.map(showKv), ['b=b 3/3/1 0', 'c=c 4/4/1 0']);
  deepEqual([outcome.revision, deleted], [5, 2n]);
  deepEqual(pair.deleteRange({ key: bytesOf('b') }), { kind: 'deleteRange', revision: 5, body: [noBytes] });
});

test('without space a put is applied, but answered with a refusal', () => {
  const pair = new Pair();
  const tight = new KvApplier(pair.store, 300);
  deepEqual(pair.put({ key: bytesOf('k'), value: new Uint8Array(42) }, tight), {
    kind: 'put',
    revision: 2,
    prevKv: undefined,
  });
  deepEqual(pair.put({ key: bytesOf('k') }, tight), { kind: 'rejected', error: 'noSpace', revision: 3 });
  equal(pair.store.revision, 3);
  deepEqual(pair.put({ key: bytesOf('k'), lease: 9n as LeaseId }, tight), {
    kind: 'rejected',
    error: 'leaseNotFound',
    revision: 3,
  });
  equal(noLease, 0n);
});

test('a put that needs a key that an open-ended deletion took is refused, and nothing changes', () => {
  const pair = new Pair();
  const key = bytesOf('k');
  pair.put({ key, value: bytesOf('v') });
  const success = [
    { request: { case: 'requestDeleteRange' as const, value: { key: bytesOf('a'), rangeEnd: bytesOf('\0') } } },
    { request: { case: 'requestPut' as const, value: { key, ignoreValue: true } } },
  ];
  deepEqual(pair.txn(create(TxnRequestSchema, { success })), { kind: 'rejected', error: 'keyNotFound', revision: 2 });
  equal(showKv(decodeKv(pair.store.get(key) as Bytes)), 'k=v 2/2/1 0');
});

test('previous values that are read after the write are those from before it', () => {
  const pair = new Pair();
  pair.holdAtMost(0);
  for (const key of ['a', 'b']) pair.put({ key: bytesOf(key), value: bytesOf('old') });
  const put = pair.put({ key: bytesOf('a'), value: bytesOf('new'), prevKv: true });
  const deletion = pair.deleteRange({ key: bytesOf('a'), rangeEnd: bytesOf('z'), prevKv: true });
  pair.put({ key: bytesOf('b'), value: bytesOf('later') });
  if (put.kind !== 'largeRead' || deletion.kind !== 'largeRead') throw new Error('nothing was deferred');
  const { prevKv } = fromBinary(PutResponseSchema, readFullBody(pair.store, put.body));
  equal(prevKv && showKv(prevKv), 'a=old 2/2/1 0');
  const { deleted, prevKvs } = fromBinary(DeleteRangeResponseSchema, readFullBody(pair.store, deletion.body));
  deepEqual([deleted, ...prevKvs.map(showKv)], [2n, 'a=new 2/4/2 0', 'b=old 3/3/1 0']);
});

test('deferring the results of ten times the operations takes about ten times the work', () => {
  const workOf = (count: number) => {
    const pair = new Pair(() => 1000);
    pair.holdAtMost(0);
    const success = Array.from({ length: count }, (_, i) => ({ key: bytesOf(`k${i}`) })).flatMap((value) => [
      { request: { case: 'requestPut' as const, value } },
      { request: { case: 'requestRange' as const, value } },
    ]);
    equal(pair.txn(create(TxnRequestSchema, { success })).kind, 'largeRead');
    return pair.slices;
  };
  const [few, many] = [workOf(200), workOf(2000)];
  ok(few > 0 && many < 15 * few, `${few} and ${many} slices`);
});
