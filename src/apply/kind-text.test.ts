// Proves: the text of a transaction ends soon after the length that is logged, however large the transaction is.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { TxnRequestSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { TxnRequest } from '../wire/messages/txn-request.js';
import { textLengthMax, txnText } from './kind-text.js';

test('a large transaction has the same beginning as its whole text, and little more', () => {
  const key = Uint8Array.of(1, 2, 3);
  const gets = new Array(50).fill({ request: { case: 'requestRange', value: { key } } });
  const nested = new Array(50).fill({ request: { case: 'requestTxn', value: { compare: [{ key }], success: gets } } });
  const bytes = toBinary(TxnRequestSchema, create(TxnRequestSchema, { success: nested, failure: nested }));
  const txn = new TxnRequest();
  txn.decode(bytes, 0, bytes.length);
  const text = txnText(txn);
  ok(text.length > textLengthMax && text.length < textLengthMax + 200, `${text.length}`);
  equal(text.slice(0, textLengthMax), txnText(txn, 0, Number.POSITIVE_INFINITY).slice(0, textLengthMax));
});
