// Proves: transactions and ranges return the same bytes, or the same rejections, as etcd's own apply code
// (tests/differential/txn).
import { deepEqual, equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { type Bytes, concatBytes, plainBytes } from '../base/bytes.js';
import { finish } from '../base/tasks/work.js';
import {
  RangeRequestSchema,
  RangeResponseSchema,
  TxnRequestSchema,
  TxnResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import { PagedKeyIndex } from '../mvcc/index/paged-key-index.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { RangeCursor } from '../mvcc/range-cursor.js';
import { Store } from '../mvcc/store.js';
import { dropLeasesOfRange, dropLeasesOfTxn } from '../server/fixtures/keys-only.js';
import { errors } from '../wire/errors.js';
import { RangeRequest } from '../wire/messages/kv-requests.js';
import { TxnRequest } from '../wire/messages/txn-request.js';
import { Writer } from '../wire/proto/writer.js';
import { KvApplier } from './kv-applier.js';

interface Step {
  /** Encoded requests in base64. */
  readonly txn?: string;
  readonly range?: string;
  readonly compact?: number;
  readonly answer: string;
  readonly error?: string;
}

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const file = process.env.QUORATE_TXN_VECTORS ?? join(root, 'tests/differential/txn/vectors.json');
const histories: Step[][] = JSON.parse(readFileSync(file, 'utf8'));
const leases = { has: (lease: bigint) => lease === 7n, attach: () => {}, detach: () => {} };

/** etcd's texts inside the server, before they are translated for clients. */
const innerText: Readonly<Record<string, string>> = {
  compacted: 'mvcc: required revision has been compacted',
  futureRevision: 'mvcc: required revision is a future revision',
  leaseNotFound: 'lease not found',
};
const errorLine = (name: keyof typeof errors) => `refused: ${innerText[name] ?? errors[name].text}`;

/** The apply code sets only the revision of a header. */
function writeHeader(to: Writer, revision: number): void {
  const header = to.open(0x0a);
  to.int64Field(0x18, revision);
  to.close(header);
}

function execute(store: Store, kv: KvApplier, step: Step): string {
  if (step.compact !== undefined) {
    const error = store.compactor.schedule(step.compact);
    for (let now = 0; !store.compactor.idle; now += 10) store.compactor.step(now);
    return error === undefined ? '' : errorLine(error);
  }
  const bytes = plainBytes(Buffer.from(step.txn ?? step.range ?? '', 'base64'));
  const out = new Writer(1024);
  if (step.txn !== undefined) {
    const request = new TxnRequest();
    equal(request.decode(bytes, 0, bytes.length), 0);
    const outcome = finish(kv.txn(request));
    if (outcome.kind === 'rejected') return errorLine(outcome.error);
    if (outcome.kind !== 'txn') throw new Error(outcome.kind);
    writeHeader(out, outcome.revision);
    const body = concatBytes(outcome.body);
    out.raw(body, 0, body.length);
  } else {
    const request = new RangeRequest();
    equal(request.decode(bytes, 0, bytes.length), 0);
    const cursor = new RangeCursor(store);
    const error = cursor.open(request);
    if (error !== undefined) return errorLine(error);
    cursor.plan();
    writeHeader(out, store.revision);
    cursor.write(out);
  }
  return Buffer.from(withoutLeases(step, bytes, out.copy())).toString('base64');
}

/** Checks first that decoding and encoding the response loses nothing, so that the comparison still covers its bytes. */
function withoutLeases(step: Step, request: Bytes, response: Bytes): Bytes {
  if (step.txn === undefined) {
    const range = fromBinary(RangeResponseSchema, response);
    deepEqual(toBinary(RangeResponseSchema, range), response);
    dropLeasesOfRange(fromBinary(RangeRequestSchema, request), range);
    return toBinary(RangeResponseSchema, range);
  }
  const txn = fromBinary(TxnResponseSchema, response);
  deepEqual(toBinary(TxnResponseSchema, txn), response);
  dropLeasesOfTxn(fromBinary(TxnRequestSchema, request), txn);
  return toBinary(TxnResponseSchema, txn);
}

test('responses equal those of etcd', () => {
  let executed = 0;
  for (const [number, steps] of histories.entries()) {
    const store = new Store({ index: new PagedKeyIndex(), values: new MemoryValues(), leases });
    const kv = new KvApplier(store, Number.POSITIVE_INFINITY);
    for (const [place, step] of steps.entries()) {
      const expected = step.error === undefined ? step.answer : `refused: ${step.error}`;
      equal(execute(store, kv, step), expected, `history ${number}, step ${place}`);
      if (step.error === undefined) executed++;
    }
  }
  equal(executed > 100, true);
});
