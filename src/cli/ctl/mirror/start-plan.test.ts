// Proves: whatever happens to two clusters, a mirror that starts keeps the contract in start-plan.ts.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../../base/bytes.js';
import { forSeeds } from '../../../base/fixtures/seeds.js';
import { emptyDigest, toggleKey } from './key-digest.js';
import { type Checkpoint, isCopied, planChange, planStart, type StartState } from './start-plan.js';

/** `writer` is the cluster whose client wrote the value. Only the model knows it. */
type Value = { readonly text: string; readonly writer: string };
type Change = { readonly name: string; readonly value: Value | undefined };

/** A cluster is the list of its changes. The change at index `i` has revision `i + 1`. */
class Cluster {
  changes: Change[] = [{ name: '', value: undefined }];
  compacted = 0;
  constructor(readonly clusterId: string) {}

  get state() {
    return { clusterId: this.clusterId, revision: this.changes.length };
  }

  at(revision = this.changes.length) {
    const pairs = new Map<string, Value & { modRevision: number }>();
    for (const [i, { name, value }] of this.changes.slice(0, revision).entries())
      if (value === undefined) pairs.delete(name);
      else pairs.set(name, { ...value, modRevision: i + 1 });
    return pairs;
  }

  write(name: string, value: Value | undefined): void {
    if (value !== undefined || this.at().has(name)) this.changes.push({ name, value });
  }

  digestAt(revision: number) {
    if (revision < this.compacted || revision > this.changes.length) return undefined;
    return [...this.at(revision).keys()].map((name) => utf8(name)).reduce(toggleKey, emptyDigest);
  }

  hasDeleted(name: string, after: number): boolean {
    return this.changes.slice(after).some((change) => change.name === name && change.value === undefined);
  }
}

function observe(from: Cluster, to: Cluster, checkpoint: Checkpoint | undefined, canRead = true): StartState {
  const [source, destination] = [from.at(), to.at()];
  const surplus = [...destination.keys()].filter((name) => !source.has(name));
  const holdsCopies = [...source].some(([name, { text }]) => destination.get(name)?.text === text);
  return {
    checkpoint,
    digestAtCheckpoint: checkpoint && from.digestAt(checkpoint.source.revision),
    source: from.state,
    destination: to.state,
    hasLostWrites: false,
    hasLostSourcePut: false,
    lacksOlderKeys: false,
    surplus: canRead ? new Set(surplus) : undefined,
    looksMirrored: canRead && (holdsCopies || surplus.some((name) => from.hasDeleted(name, from.compacted))),
    firstRevision: 0,
    startsOver: false,
  };
}

/** Runs a mirror until it has caught up, and checks each write. Returns its checkpoint, or undefined if it fails. */
function run(from: Cluster, to: Cluster, state: StartState): Checkpoint | undefined {
  const plan = planStart(state);
  if (plan.kind === 'fail') return undefined;
  ok(plan.from.revision >= from.compacted, 'the watch starts within the history');
  const source = from.at();
  for (const [name, value] of from.at(plan.copyRevision))
    if (isCopied(state, value.modRevision) && to.at().get(name)?.text !== value.text) {
      equal(value.text, source.get(name)?.text, 'only current values are written');
      to.write(name, value);
    }
  for (const [i, { name, value }] of [...from.changes.entries()].slice(plan.from.revision)) {
    const action = planChange(plan, state, { name, revision: i + 1, isDeletion: value === undefined });
    if (action === 'skip' || (action === 'forwardIfSourceLacksKey' && source.has(name))) continue;
    equal(value?.text, source.get(name)?.text, 'no old value is written, and no live key is deleted');
    to.write(name, value);
  }
  for (const [name, { text }] of source) equal(to.at().get(name)?.text, text);
  const keyDigest = from.digestAt(from.changes.length);
  return { source: { ...from.state, keyDigest }, destination: to.state, firstRevision: 0 };
}

test('a start leaves no deleted key and removes no own key, or it fails and its advice works', () => {
  const outcomes = new Set<string>();
  forSeeds(1500, (random) => {
    const [from, to] = [new Cluster('a'), new Cluster('b')];
    const canRead = !random.oneIn(5);
    let checkpoints: Checkpoint[] = [];
    let isUndisturbed = true;
    for (let step = 0; step < 60; step++) {
      const value = (writer: string) => (random.oneIn(3) ? undefined : { text: `${step}`, writer });
      const action = random.below(20);
      if (action < 9) from.write(`k${random.below(5)}`, value('a'));
      else if (action < 11) to.write(`own${random.below(2)}`, value('b'));
      else if (action === 11) to.write(`k${random.below(5)}`, undefined);
      else if (action === 12) {
        isUndisturbed = false;
        const fault = random.pick(['compaction', 'restore', 'loss'] as const);
        if (fault === 'compaction') from.compacted = from.changes.length;
        if (fault === 'loss') checkpoints = [];
        if (fault === 'restore') {
          from.changes.length = 1 + random.below(from.changes.length);
          from.compacted = Math.min(from.compacted, from.changes.length);
          // A checkpoint that lags behind the destination cannot show what a restore has undone after it.
          checkpoints = checkpoints.slice(-1);
          from.write(`restored${step}`, { text: '', writer: 'a' });
          start(checkpoints[0], random.below(6));
        }
      } else if (action > 15) start(random.oneIn(3) ? random.pick(checkpoints) : checkpoints.at(-1), 0);
    }

    function start(checkpoint: Checkpoint | undefined, writesBefore: number): void {
      for (let i = 0; i < writesBefore; i++) from.write('busy', { text: `${from.changes.length}`, writer: 'a' });
      const keysOf = (writer: string) => [...to.at()].flatMap(([name, v]) => (v.writer === writer ? [name] : []));
      const deletedKeys = () => keysOf('a').filter((name) => !from.at().has(name));
      const own = keysOf('b');
      const state = observe(from, to, checkpoint, canRead);
      const plan = planStart(state);
      outcomes.add(plan.kind === 'fail' ? plan.reason : 'run');
      // The known limit: with no checkpoint and no other trace of a mirror, a deleted key looks like an own key.
      if (checkpoint === undefined && !state.looksMirrored) for (const name of deletedKeys()) to.write(name, undefined);
      let saved = run(from, to, state);
      if (saved === undefined) {
        ok(!isUndisturbed, 'first runs, restarts and stale checkpoints need no operator');
        for (const name of deletedKeys()) to.write(name, undefined);
        saved = run(from, to, { ...observe(from, to, checkpoint, canRead), startsOver: own.length > 0 || !canRead });
      }
      ok(saved !== undefined);
      deepEqual([deletedKeys(), keysOf('b')], [[], own]);
      // Older checkpoints stay in use only while the source's history continues them.
      checkpoints = [...(isUndisturbed ? checkpoints : []), saved];
    }
  });
  deepEqual([...outcomes].sort(), ['compacted', 'noCheckpoint', 'run', 'sourceRestored']);
});

test('mirrors that take turns in both directions need no operator, and write nothing to an equal destination', () => {
  forSeeds(300, (random) => {
    let [from, to] = [new Cluster('a'), new Cluster('b')];
    const checkpoints = new Map<Cluster, Checkpoint | undefined>();
    const mirror = () => {
      checkpoints.set(from, run(from, to, observe(from, to, checkpoints.get(from))));
      deepEqual([...to.at().keys()].sort(), [...from.at().keys()].sort());
    };
    for (let step = 0; step < 40; step++) {
      if (!random.oneIn(5)) {
        from.write(`k${random.below(5)}`, random.oneIn(3) ? undefined : { text: `${step}`, writer: from.clusterId });
        continue;
      }
      if (random.oneIn(2)) for (const name of to.at().keys()) to.write(name, undefined);
      mirror();
      [from, to] = [to, from];
      const before = to.state;
      mirror();
      deepEqual(to.state, before);
    }
  });
});

const checkpoint: Checkpoint = { source: { clusterId: 'a', revision: 10, keyDigest: 1 }, firstRevision: 0 };
const restart: StartState = {
  checkpoint,
  digestAtCheckpoint: 1,
  source: { clusterId: 'a', revision: 20 },
  destination: { clusterId: 'b', revision: 7 },
  hasLostWrites: false,
  hasLostSourcePut: false,
  lacksOlderKeys: false,
  surplus: new Set(['k']),
  looksMirrored: false,
  firstRevision: 0,
  startsOver: false,
};
const copy = (from: object) => ({ kind: 'run', from, copyRevision: 20 });

test('an invalid checkpoint stops only a mirror with surplus keys, and the failure names its cause', () => {
  const failures: [string, Partial<StartState>][] = [
    ['noCheckpoint', { checkpoint: undefined, looksMirrored: true }],
    ['compacted', { digestAtCheckpoint: undefined }],
    ['otherSource', { source: { clusterId: 'c', revision: 20 } }],
    ['sourceRestored', { checkpoint: { ...checkpoint, source: { clusterId: 'a', revision: 21 } } }],
    ['sourceRestored', { digestAtCheckpoint: 2 }],
    ['destinationReplaced', { hasLostWrites: true }],
    [
      'destinationReplaced',
      {
        checkpoint: { ...checkpoint, destination: { clusterId: 'b', revision: 7, spareEntries: 3 } },
        destination: { clusterId: 'b', revision: 1e9, spareEntries: -1e9 },
      },
    ],
    ['destinationReplaced', { checkpoint: { ...checkpoint, destination: { clusterId: 'b', revision: 8 } } }],
    ['destinationReplaced', { checkpoint: { ...checkpoint, destination: { clusterId: 'c', revision: 7 } } }],
  ];
  for (const [reason, change] of failures) {
    const state = { ...restart, ...change };
    deepEqual(planStart(state), { kind: 'fail', reason });
    deepEqual(planStart({ ...state, surplus: new Set() }), copy(state.source));
    deepEqual(planStart({ ...state, startsOver: true }), copy(state.source));
  }
});

test('--start-over does not discard a valid checkpoint', () => {
  deepEqual(planStart({ ...restart, startsOver: true }), copy(checkpoint.source));
});

test('a new --rev replays from that revision, and the same one resumes', () => {
  deepEqual(planStart({ ...restart, firstRevision: 5 }), {
    kind: 'run',
    from: { revision: 4 },
    copyRevision: undefined,
  });
  const again = { ...restart, firstRevision: 5, checkpoint: { ...checkpoint, firstRevision: 5 } };
  deepEqual(planStart(again), copy(checkpoint.source));
  deepEqual(planStart({ ...again, hasLostWrites: true }), planStart({ ...restart, firstRevision: 5 }));
  deepEqual(planStart({ ...again, hasLostSourcePut: true }), { kind: 'fail', reason: 'sourceRestored' });
  const empty = { ...again, lacksOlderKeys: true };
  deepEqual(planStart(empty), copy(checkpoint.source));
  const seeded = { ...again.checkpoint, isSeeded: true };
  deepEqual(planStart({ ...empty, checkpoint: seeded }), { kind: 'fail', reason: 'emptied' });
  // A restore can look like a compaction, and brings back values that are older than `--rev`.
  const compacted = { ...again, surplus: new Set<string>(), digestAtCheckpoint: undefined, startsOver: true };
  deepEqual(planStart(compacted), { kind: 'fail', reason: 'compacted' });
  deepEqual([isCopied(again, 4), isCopied(again, 5)], [false, true]);
});
