// Proves: a call from an old cluster stops a new sole founder for good, and no other request or member is affected.
import { throws } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import type { Member } from '../../cluster/member.js';
import type { HttpHead } from '../../http/message.js';
import { LateCalls } from './late-calls.js';

const removedId = 9n;
const called = /member 2 \(http:..b:2380\) of cluster c1 still expects a member at its peer URL/;

function setUp() {
  const state: { text?: string | undefined; nowMs: number } = { nowMs: 0 };
  const record = {
    read: () => state.text,
    write: (text: string) => Object.assign(state, { text }),
    remove: () => Object.assign(state, { text: undefined }),
  };
  const calls = new LateCalls(record, () => state.nowMs);
  const call = (from: number, { ids = [1], path = '/raft/stream/message/2' } = {}) => {
    const listed = ids.map((id) => ({ id: BigInt(id) }) as Member);
    const member = (id: MemberId) => listed.find((each) => each.id === id);
    const headers = { 'x-server-from': String(from), 'x-etcd-cluster-id': 'c1', 'x-peerurls': 'http://b:2380' };
    const head = { path, headers } as unknown as HttpHead;
    calls.checkRequest(head, { list: () => listed, member, isRemoved: (id) => id === removedId });
  };
  return { state, calls, call };
}

test('a call stops the founder, and its later starts until the operator allows one', () => {
  const { state, calls, call } = setUp();
  calls.checkRestart(false);
  calls.watch(1);
  state.nowMs = 14 * 60_000;
  throws(() => call(2), called);
  throws(() => calls.checkRestart(false), called);
  calls.checkRestart(true);
  calls.checkRestart(false);
});

test('a member that has not just founded its cluster, or has peers, keeps running', () => {
  const { state, calls, call } = setUp();
  call(2);
  calls.watch(1);
  call(2, { path: '/members' });
  call(2, { ids: [1, 3] });
  call(Number(removedId));
  state.nowMs = 16 * 60_000;
  call(2);
  calls.checkRestart(false);
});

test('a restored member is stopped only by a second caller', () => {
  const { calls, call } = setUp();
  calls.watch(2);
  call(3);
  call(3);
  throws(() => call(2), called);
});
