// Proves: while a cluster has no quorum, no finding advises a command that needs one.
import { deepEqual, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose } from './diagnose.js';
import type { MemberState } from './state.js';
import { fillTemplate } from './template.js';
import { wordingOf } from './wording.js';

function stepsFor(...changes: readonly Partial<MemberState>[]) {
  const members = changes.map((change, i) => ({
    ...{ id: `${i}`, name: `m${i}`, isLearner: false, isStarted: true, endpoint: '', responds: true },
    ...{ peerUrls: [`http://m${i}:2380`], ...change },
  }));
  const style = { say: fillTemplate, size: String, duration: String };
  return diagnose({ now: 0, alarms: [], members }).flatMap((finding) => wordingOf(finding, style).steps);
}
const changesIn = (steps: ReturnType<typeof stepsFor>) =>
  steps.flatMap(({ command = '' }) => /member (add|remove|update)/.exec(command)?.[1] ?? []);

const down = { responds: false };
const unstarted = { ...down, isStarted: false };
const moved = { vitals: { unlistedPeerUrls: 'http://new:2380' } };

test('a member that never started is removed only with a quorum', () => {
  deepEqual(changesIn(stepsFor({}, {}, unstarted)), ['remove']);
  const steps = stepsFor({}, unstarted);
  deepEqual(changesIn(steps), []);
  ok(steps.some(({ text }) => text.endsWith('that was added: http://m1:2380')));
});

test('members that have moved are updated only if they have a leader', () => {
  deepEqual(changesIn(stepsFor({}, {}, moved)), ['update']);
  deepEqual(changesIn(stepsFor(...Array(3).fill({ ...moved, hasLeader: false }))), []);
});

test('other advice ends before its first step that needs a quorum', () => {
  const replica = { vitals: { replicaVotes: 1 } };
  deepEqual(changesIn(stepsFor(replica, {}, {})), ['remove', 'add']);
  const steps = stepsFor(replica, down, down);
  deepEqual(changesIn(steps), []);
  match(steps.at(-1)?.text ?? '', /^Further steps need a quorum/);
});
