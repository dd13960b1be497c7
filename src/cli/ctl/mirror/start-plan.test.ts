// Proves: however a mirror is stopped and its clusters change, the next start misses nothing, or fails.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Checkpoint, planStart, type StartState } from './start-plan.js';

const checkpoint: Checkpoint = { source: { clusterId: 'a', revision: 10 }, firstRevision: 0 };
const restart: StartState = {
  checkpoint,
  isCheckpointCompacted: false,
  source: { clusterId: 'a', revision: 20 },
  destination: { clusterId: 'b', revision: 7 },
  isDestinationEmpty: false,
  firstRevision: 0,
  startsOver: false,
};

/** Every combination of the inputs' cases. */
function allStates(): StartState[] {
  const clusters = (id: string, revision: number) => [
    ...[-1, 0, 1].map((step) => ({ clusterId: id, revision: revision + step })),
    { clusterId: 'other', revision },
  ];
  const inFile = { ...checkpoint, destination: { clusterId: 'b', revision: 7 } };
  const cases: { [Name in keyof StartState]: readonly StartState[Name][] } = {
    checkpoint: [undefined, checkpoint, inFile, { ...checkpoint, firstRevision: 5 }],
    isCheckpointCompacted: [false, true],
    source: clusters('a', 10),
    destination: clusters('b', 7),
    isDestinationEmpty: [false, true],
    firstRevision: [0, 5, 6],
    startsOver: [false, true],
  };
  return Object.entries(cases).reduce(
    (states, [name, values]) => states.flatMap((state) => values.map((value) => ({ ...state, [name]: value }))),
    [restart],
  );
}

test('a checkpoint is dropped only for an empty destination, or if the user asks for it', () => {
  for (const state of allStates()) {
    const { checkpoint: saved, firstRevision } = state;
    const namesNewStart = firstRevision > 0 && firstRevision !== saved?.firstRevision;
    const mayDrop = saved === undefined || state.isDestinationEmpty || state.startsOver || namesNewStart;
    equal(planStart(state).kind === 'fresh', mayDrop, JSON.stringify(state));
  }
});

test('a mirror resumes exactly at its checkpoint, and only while both histories continue it', () => {
  for (const state of allStates()) {
    const plan = planStart(state);
    if (plan.kind === 'fresh') continue;
    const { source, destination, checkpoint: saved } = state;
    ok(saved !== undefined);
    const hasHistory = source.clusterId === 'a' && source.revision >= 10 && !state.isCheckpointCompacted;
    const hasCopy = saved.destination === undefined || (destination.clusterId === 'b' && destination.revision >= 7);
    equal(plan.kind === 'resume', hasHistory && hasCopy, JSON.stringify(state));
    if (plan.kind === 'resume') equal(plan.revision, 10);
  }
});

test('an emptied destination gets a full copy, even after a compaction', () => {
  const plan = planStart({ ...restart, isDestinationEmpty: true, isCheckpointCompacted: true });
  deepEqual(plan, { kind: 'fresh', revision: 20, copiesKeys: true });
});

test('--rev replays from that revision, and copies nothing', () => {
  deepEqual(planStart({ ...restart, firstRevision: 5 }), { kind: 'fresh', revision: 4, copiesKeys: false });
});

test('a failure names its cause', () => {
  const failures = {
    compacted: { isCheckpointCompacted: true },
    otherSource: { source: { clusterId: 'c', revision: 20 } },
    sourceWentBack: { source: { clusterId: 'a', revision: 9 } },
    destinationReplaced: { checkpoint: { ...checkpoint, destination: { clusterId: 'b', revision: 8 } } },
  };
  for (const [reason, change] of Object.entries(failures))
    deepEqual(planStart({ ...restart, ...change }), { kind: 'fail', reason });
});
