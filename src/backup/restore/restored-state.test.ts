// Proves: a restore follows every learner that the cluster has added, whatever `--max-learners` was at its snapshot.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import { encodeContext } from '../../cluster/member.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { encodeConfChange } from '../../raft/conf-change-codec.js';
import { confChangeType } from '../../wire/raftpb/types.js';
import { someSettings } from '../fixtures/memory-store.js';
import { RestoredState } from './restored-state.js';

test('learners can start after the limit was raised, also one that had been refused before', () => {
  const state = new RestoredState(new MemoryValues(), { ...someSettings, learnersMax: 1 }, 0);
  for (const [i, host] of ['a', 'b', 'b'].entries()) {
    const id = BigInt(i + 1) as MemberId;
    const member = { id, peerUrls: [`http://${host}:2380`], isLearner: true, name: '', clientUrls: [] };
    const context = encodeContext({ member, isPromote: false });
    const change = encodeConfChange({ id: 0n, type: confChangeType.addLearnerNode, nodeId: id, context });
    state.apply({ ...change, term: 2, index: i + 1 });
  }
  const { members } = state.parts;
  members.setAttributes(3n as MemberId, 'b', []);
  deepEqual(
    members.list().map(({ name }) => name),
    ['', '', 'b'],
  );
});
