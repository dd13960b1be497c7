// Proves: `World.peers` is told of each other member once, of its new URLs, and of its removal.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import { encodeContext } from '../../cluster/member.js';
import { MembershipStore } from '../../cluster/store.js';
import { type ConfChangeType, confChangeType } from '../../wire/raftpb/types.js';
import { noPeers } from '../ports/peers.js';
import { PeerSync } from './peer-sync.js';

const { addNode, removeNode, updateNode } = confChangeType;
const member = (n: bigint, url: string) => ({
  id: n as MemberId,
  peerUrls: [url],
  isLearner: false,
  name: '',
  clientUrls: [],
});

test('members are added, updated and removed, and a past URL hides no listed one', () => {
  const calls: string[] = [];
  const store = new MembershipStore(1);
  const roster = new PeerSync(1n as MemberId, store, {
    ...noPeers,
    add: (id, urls) => calls.push(`add ${id} ${urls}`),
    update: (id, urls) => calls.push(`update ${id} ${urls}`),
    remove: (id) => calls.push(`remove ${id}`),
  });
  const change = (type: ConfChangeType, n: bigint, url = '') => {
    const context = type === removeNode ? undefined : encodeContext({ member: member(n, url), isPromote: false });
    store.apply({ id: 1n, type, nodeId: n as MemberId, context });
    roster.sync();
    return calls.splice(0);
  };
  roster.addPeers([member(1n, 'own'), member(2n, 'b'), member(3n, 'c')]);
  deepEqual(calls.splice(0), ['add 2 b', 'add 3 c']);
  deepEqual(change(addNode, 1n, 'own'), []);
  deepEqual(change(addNode, 2n, 'past'), ['update 2 b,past']);
  deepEqual(change(updateNode, 2n, 'b'), ['update 2 b']);
  deepEqual(change(addNode, 3n, 'later'), ['update 3 c,later']);
  roster.onCaughtUp();
  deepEqual(calls.splice(0), ['update 3 later']);
  deepEqual(change(updateNode, 2n, 'b2'), ['update 2 b2']);
  deepEqual(change(addNode, 4n, 'd'), ['add 4 d']);
  deepEqual(change(removeNode, 2n), ['remove 2']);
  deepEqual(change(removeNode, 1n), []);
  roster.addPeers([member(2n, 'b')]);
  deepEqual(calls, []);
});
