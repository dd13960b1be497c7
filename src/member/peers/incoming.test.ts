// Proves: peers may return this member's own forwarded proposals and reads to it, but no other message in its name.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type RequestField, requestField } from '../../apply/request-field.js';
import type { MemberId } from '../../base/ids.js';
import { newMessage } from '../../raft/message.js';
import { RequestHeader, raftRequestSize, writeRaftRequest } from '../../wire/messages/raft-request.js';
import { Writer } from '../../wire/proto/writer.js';
import { type Entry, type MessageType, messageType, type Snapshot } from '../../wire/raftpb/types.js';
import { validateMessage } from './incoming.js';

const own = 1n as MemberId;
const members = { isRemoved: () => false };

function fromOurselves(type: MessageType, data: Uint8Array): string | undefined {
  const entry: Entry = { type: 0, term: 0, index: 0, data };
  return validateMessage({ ...newMessage(type, own), from: own, entries: [entry] }, own, members);
}

/** An empty put, unless something else is asked for. */
function proposal(field: RequestField = requestField.put, bytes = new Uint8Array(0)): Uint8Array {
  const header = new RequestHeader();
  const writer = new Writer(raftRequestSize(field, bytes.length, header));
  writeRaftRequest(writer, field, { bytes, start: 0, end: bytes.length }, header);
  return writer.bytes.slice(0, writer.at);
}

test('a returned proposal and a returned read are accepted', () => {
  equal(fromOurselves(messageType.prop, proposal()), undefined);
  equal(fromOurselves(messageType.readIndex, new Uint8Array(8)), undefined);
});

test('a forwarded proposal that a member could not apply does not reach the log', () => {
  const error = 'rejected Raft proposal that cannot be read';
  const cutOff = Uint8Array.of(0x0a, 9, 97);
  for (const field of [requestField.put, requestField.deleteRange, requestField.txn, requestField.leaseGrant])
    equal(fromOurselves(messageType.prop, proposal(field, cutOff)), error);
  equal(fromOurselves(messageType.prop, proposal(2000 as RequestField)), error);
});

test('a forwarded proposal of a user whose name is not UTF-8 is accepted, as by etcd', () => {
  const headerWithLatin1User = Uint8Array.of(0xa2, 6, 3, 0x12, 1, 0xe9);
  equal(fromOurselves(messageType.prop, Uint8Array.of(...proposal(), ...headerWithLatin1User)), undefined);
});

test('a message type of a later version does not reach raft', () => {
  for (const type of [-1, 24, 92]) {
    const message = { ...newMessage(type as MessageType, own), from: 2n as MemberId, term: 1 };
    equal(validateMessage(message, own, members), 'ignored Raft message of an unknown type');
  }
});

test('a snapshot with an impossible index is not reported as missing', () => {
  const message = { ...newMessage(messageType.snap, own), from: 2n as MemberId, term: 1 };
  equal(validateMessage(message, own, members), 'rejected Raft snapshot message without a snapshot');
  const snapshot = { metadata: { index: 2 ** 51, term: 1 } } as Snapshot;
  equal(
    validateMessage({ ...message, snapshot }, own, members),
    'rejected Raft message with an impossible term or index',
  );
});

test('no peer can append, vote or acknowledge in the name of this member', () => {
  const { app, appResp, heartbeat, vote, preVoteResp, readIndexResp, hup } = messageType;
  for (const type of [app, appResp, heartbeat, vote, preVoteResp, readIndexResp, hup]) {
    equal(fromOurselves(type, new Uint8Array(8)), 'rejected local Raft message from a peer');
  }
});
