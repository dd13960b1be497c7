// Proves: a log entry names the user who made the request, and no user if there was none, regardless of the request
// before it.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { requestField } from '../../apply/request-field.js';
import { Caller, callerOf, thisMember } from '../../auth/caller.js';
import type { Bytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import type { RawNode } from '../../raft/raw-node.js';
import { RecordingCall } from '../../server/fixtures/recording-call.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { ProposalBatch } from './proposal-batch.js';
import { RequestIds } from './request-ids.js';

const put = Uint8Array.of(0x0a, 1, 0x61);

test('users in the headers of entries', () => {
  const batch = new ProposalBatch(new RequestIds(1n as MemberId, 0), 1000);
  const guest = callerOf(new RecordingCall({ kind: 'unary', message() {} }), '', 0);
  const root = new Caller('127.0.0.1:2', 'root', 7);
  for (const [id, caller] of [root, root, guest, root, thisMember, new Caller('127.0.0.1:3', 'ü', 8)].entries()) {
    batch.caller = caller;
    batch.add(id + 1, requestField.put, put, 0, put.length);
  }
  const entries: Bytes[] = [];
  batch.offer({ propose: (offered: readonly Bytes[]) => void entries.push(...offered) } as unknown as RawNode, true);
  const request = new InternalRaftRequest();
  const users = entries.map((entry) => {
    request.decode(entry, 0, entry.length);
    return [request.username, request.authRevision, entry.length];
  });
  const without = (users[2] as number[])[2] as number;
  deepEqual(users, [
    ['root', 7, without + 8],
    ['root', 7, without + 8],
    ['', 0, without],
    ['root', 7, without + 8],
    ['', 0, without],
    ['ü', 8, without + 6],
  ]);
});

test('all calls of a connection share one caller as long as it names no user', () => {
  const call = new RecordingCall({ kind: 'unary', message() {} });
  const caller = callerOf(call, '', 0);
  deepEqual([caller.address, caller.username, caller.authRevision], [call.peer, '', 0]);
  deepEqual(callerOf(call, '', 0) === caller, true);
});
