// Proves: only notices that no client waits for are delayed, none for long, and a leader that asks twice is answered.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { newMessage } from '../../raft/message.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import { CommitNotices } from './commit-notices.js';

const peer = 2n as MemberId;
const message = (type: Message['type'], fields: Partial<Message> = {}): Message => ({
  ...newMessage(type, peer),
  ...{ from: peer, term: 1 },
  ...fields,
});
const append = (index: number) =>
  message(messageType.app, {
    index: index - 1,
    commit: index - 1,
    entries: [{ type: 0, term: 1, index, data: noBytes }],
  });
const notice = (index: number, commit = index) => message(messageType.app, { index, commit });
const acknowledgement = (index: number) => message(messageType.appResp, { index });

function setUp() {
  const state = { nowMs: 0, sent: [] as Message[] };
  const notices = new CommitNotices(
    (each) => state.sent.push(each),
    () => state.nowMs,
  );
  const add = (...messages: Message[]) => {
    for (const each of messages) notices.add(each);
    notices.flushDue();
    return state.sent.splice(0);
  };
  return { state, notices, add };
}

test('the notice of a lone write leaves at once, and one in a burst waits for the next append or for 2 ms', () => {
  const { state, notices, add } = setUp();
  deepEqual(add(append(1), notice(1)), [append(1), notice(1)]);
  deepEqual(add(append(2), notice(2), append(3), notice(3)), [append(2), append(3)]);
  equal(notices.dueMs, 2);
  state.nowMs = 2;
  deepEqual(add(), [notice(3)]);
  equal(notices.dueMs, Infinity);
  deepEqual(add(notice(3)), [notice(3)], 'this one asks where the log ends');
});

test('a follower whose clients wait gets the notice at once', () => {
  const { notices, add } = setUp();
  add(append(1));
  notices.received(message(messageType.prop));
  deepEqual(add(append(2), notice(2)), [append(2), notice(2)]);
  const readIndex = message(messageType.readIndexResp, { index: 3 });
  deepEqual(add(append(3), notice(3), readIndex), [append(3), notice(3), readIndex]);
});

test('a follower leaves out one repeated acknowledgement, and only in answer to a notice', () => {
  const { notices, add } = setUp();
  const responds = (received: Message, index: number) => {
    notices.received(received);
    return add(acknowledgement(index)).length;
  };
  deepEqual(
    [responds(append(5), 5), responds(notice(5), 5), responds(notice(5), 5), responds(notice(5), 5)],
    [1, 0, 1, 1],
  );
  deepEqual([responds(append(6), 6), responds(notice(6, 7), 6), responds(notice(6, 8), 6)], [1, 0, 1]);
});
