// Proves: no write is repeated that may have been applied, and everything else is.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../../base/bytes.js';
import type { Init } from '../../base/message-table.js';
import { kvService, leaseService, maintenanceService, type RequestOp, TxnRequest } from '../../gen/api.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { encode } from '../../wire/proto/table-codec.js';
import { canHedge, retryDecisionOf } from './retry-policy.js';

const lost = { code: grpcCode.unavailable, text: 'connection lost', isUnprocessed: false };
const { put, range, txn } = kvService;
const txnRepeat = (request: Init<TxnRequest>) => retryDecisionOf(txn.path, encode(TxnRequest, request), lost);
const read = { requestRange: {} };
const write = { requestPut: {} };

test('after a lost connection', () => {
  equal(retryDecisionOf(range.path, noBytes, lost), 'later');
  equal(retryDecisionOf(leaseService.leaseGrant.path, noBytes, lost), 'later');
  equal(retryDecisionOf(put.path, noBytes, lost), 'never');
  equal(retryDecisionOf(put.path, noBytes, { ...lost, isUnprocessed: true }), 'later');
});

test('a transaction is a read if all of its operations are, on both sides and at any depth', () => {
  equal(txnRepeat({ success: [read], failure: [read, { requestTxn: { success: [read] } }] }), 'later');
  equal(txnRepeat({ success: [read], failure: [write] }), 'never');
  equal(txnRepeat({ success: [read, { requestTxn: { failure: [write] } }] }), 'never');
});

test('two members are asked at the same time only if that leaves nothing behind', () => {
  const isTxnAsked = (success: readonly Init<RequestOp>[]) => canHedge(txn.path, encode(TxnRequest, { success }));
  deepEqual([isTxnAsked([read]), isTxnAsked([read, write])], [true, false]);
  deepEqual(
    [range, put, leaseService.leaseGrant, leaseService.leaseRevoke].map(({ path }) => canHedge(path, noBytes)),
    [true, false, false, false],
  );
  const { path, request } = maintenanceService.alarm;
  deepEqual(
    ([0, 1, 2] as const).map((action) => canHedge(path, encode(request, { action }))),
    [true, false, false],
  );
});

test('a malformed transaction, which the proxy may forward, counts as a write', () => {
  const truncated = Uint8Array.of(0x12, 5);
  deepEqual([canHedge(txn.path, truncated), retryDecisionOf(txn.path, truncated, lost)], [false, 'never']);
});

test('after an answer of the cluster', () => {
  const repeat = (path: string, name: ErrorName) =>
    retryDecisionOf(path, noBytes, { ...errors[name], isUnprocessed: false });
  equal(repeat(put.path, 'noLeader'), 'later');
  equal(repeat(put.path, 'notSupportedForLearner'), 'elsewhere');
  equal(repeat(put.path, 'invalidAuthToken'), 'loggedIn');
  for (const name of ['timeout', 'timeoutLeaderFailure', 'stopped', 'leaderChanged'] as const) {
    equal(repeat(put.path, name), 'never');
    equal(repeat(range.path, name), 'later');
  }
  for (const name of ['compacted', 'noSpace', 'corrupt', 'permissionDenied'] as const)
    equal(repeat(range.path, name), 'never');
});

test("after the server's own deadline, only a read is repeated", () => {
  const after = ({ path }: { path: string }, hasTimeLeft: boolean) =>
    retryDecisionOf(path, noBytes, { ...errors.contextDeadlineExceeded, isUnprocessed: false, hasTimeLeft });
  deepEqual([after(range, true), after(range, false), after(put, true)], ['later', 'never', 'never']);
});
