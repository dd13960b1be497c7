// Proves: a range with a pattern reads no value of another key and works in slices, and a pattern in the log has no effect.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { requestField } from '../apply/request-field.js';
import { utf8 } from '../base/bytes.js';
import { Glob } from '../base/keys/glob.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { RangeRequest as RangeTable, TxnRequest, TxnResponse } from '../gen/api.js';
import { backgroundContext } from '../member/ports/member-api.js';
import { RangeCursor } from '../mvcc/range-cursor.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import { RangeRequest } from '../wire/messages/kv-requests.js';
import { decode, encode } from '../wire/proto/table-codec.js';
import { Writer } from '../wire/proto/writer.js';
import { readFullBody } from './deferred-ranges.js';

const pattern = { key: utf8('a'), rangeEnd: utf8('b'), glob: utf8('a*/7') };

function memberWith(keyBytes: number): SoloMember {
  const member = new SoloMember();
  for (let i = 0; i < 20; i++) member.put(utf8(`${'a'.repeat(keyBytes)}/${i}`), utf8('value'));
  return member;
}

test('long keys make more slices, and only the matching value is read', (t) => {
  const { store, values } = memberWith(300_000);
  const [request, bytes] = [new RangeRequest(), encode(RangeTable, pattern)];
  request.decode(bytes, 0, bytes.length);
  const { mock } = t.mock.method(values, 'get');
  const cursor = new RangeCursor(store);
  equal(cursor.open(request, Glob.parse(pattern.glob) as Glob), undefined);
  let slices = 1;
  while (!cursor.plan(workSizes.readCost)) slices++;
  ok(slices >= 10, `${slices} slices`);
  cursor.write(new Writer());
  deepEqual([cursor.count, mock.callCount()], [1, 1]);
});

test('a pattern that an etcd member has logged is ignored, as that member ignores it', () => {
  const member = memberWith(1);
  const bytes = encode(TxnRequest, { success: [{ requestRange: pattern }, { requestDeleteRange: pattern }] });
  let response: TxnResponse | undefined;
  member.propose(requestField.txn, bytes, 0, bytes.length, {
    context: backgroundContext,
    applied(outcome) {
      if (outcome.kind === 'txn') response = decode(TxnResponse, readFullBody(member.store, outcome.body));
    },
    failed: () => {},
  });
  member.settle();
  const [read, deletion] = response?.responses ?? [];
  deepEqual([read?.responseRange?.count, deletion?.responseDeleteRange?.deleted], [20, 20]);
});
