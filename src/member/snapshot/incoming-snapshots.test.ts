// Proves: the rules for incoming snapshots, one at a time. `sim/runs/snapshot-run.ts` tries them together.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import {
  IncomingSnapshots,
  type PostedDatabase,
  type StoredDatabase,
  shouldDelayEtcdResponse,
  type TransferEvent,
} from './incoming-snapshots.js';
import { SendAttempts, transferTickMs } from './transfer-progress.js';

/** Each transfer has a sender of its own. */
function member(isHalted = false) {
  const decisions = new IncomingSnapshots();
  const raft = { term: 2, lastIndex: 25, committed: 20, durableIndex: 10, heldIndex: 30 };
  const step = (event: TransferEvent) =>
    decisions.step(event, isHalted ? undefined : raft).map((effect) => Object.values(effect).join(' '));
  const open = (id: number) => step({ kind: 'opened', id, from: BigInt(id) as MemberId });
  return {
    raft,
    step,
    files: (id: number) => [...open(id), ...step({ kind: 'filesAccepted', id })],
    post: (id: number, more: Partial<PostedDatabase> = {}) => [
      ...open(id),
      ...step({ kind: 'databaseStarted', id, database: { term: 2, index: 100, usesFiles: false, ...more } }),
    ],
    reject: (id: number, stored: StoredDatabase[] = []) => [
      ...step({ kind: 'outOfSpace', id, stored }),
      ...step({ kind: 'ended', id }),
    ],
    pass: (ms: number) =>
      Array.from({ length: ms / transferTickMs }, () => step({ kind: 'tick', timeoutMs: 5000 })).flat(),
  };
}

test("a former leader's database is ignored, whichever comes first, but a repair's is not", () => {
  const { post, pass, raft } = member();
  post(1, { term: 0 });
  post(2);
  deepEqual(post(3, { term: 3 }), ['ignore 2', 'removeFiles']);
  deepEqual(post(4), ['ignore 4', 'removeFiles']);
  raft.term = 4;
  deepEqual(pass(500), ['ignore 3']);
});

test('a transfer stalls by itself, unless all of it has arrived', () => {
  const { post, pass, step } = member();
  for (const id of [1, 2, 3]) post(id);
  step({ kind: 'received', id: 3 });
  deepEqual(pass(5000), []);
  step({ kind: 'progressed', id: 2 });
  deepEqual(pass(5000), ['abort 1 stalled']);
});

test('a member waits for space only for a snapshot that it needs', () => {
  const { post, reject, raft, pass } = member();
  const effects = [{ term: 0 }, { term: 1 }, { index: 20 }, {}].map((database, id) => {
    post(id, database);
    return reject(id);
  });
  deepEqual(effects, [[], [], ['reportPosition 2 2'], ['waitForSpace', 'reportPosition 3 2']]);
  raft.committed = 100;
  deepEqual(pass(1000), ['stopWaiting']);
});

test("value files end the wait, and another sender's database neither removes them nor renews it", () => {
  const { files, post, reject } = member();
  deepEqual([files(1), post(2), reject(2)], [['stopWaiting'], [], ['reportPosition 2 2']]);
});

test('a member waits for space if its leader keeps sending records that do not fit', () => {
  const { files, post, reject } = member();
  deepEqual([post(1, { usesFiles: true }), reject(1)], [[], ['reportPosition 1 2']]);
  deepEqual([post(2, { usesFiles: true }), reject(2), files(3)], [[], ['waitForSpace', 'reportPosition 2 2'], []]);
});

test('a database stays while raft may need it, also after a crash, and while the member is halted', () => {
  const stored = [10, 20, 30, 40, 50, 60].map((index) => ({ index, hasSnapFile: index === 10 || index === 40 }));
  for (const isHalted of [false, true]) {
    const { post, reject, step } = member(isHalted);
    post(1, { index: 60 });
    step({ kind: 'received', id: 1 });
    post(2);
    deepEqual(reject(2, stored), isHalted ? [] : ['removeDatabase 10', 'removeDatabase 50', 'reportPosition 2 2']);
  }
});

test("transfers give way to the member's own writes", () => {
  const { files, post, step } = member();
  files(1);
  post(2);
  const effects = step({ kind: 'writesBlocked', stored: [{ index: 50, hasSnapFile: false }] });
  deepEqual(effects, ['abort 1 noSpace', 'abort 2 noSpace', 'removeFiles', 'removeDatabase 50']);
});

test('the files of an interrupted transfer stay until the member does without them', () => {
  const { files, pass, raft } = member();
  files(1);
  deepEqual(pass(11 * 60_000), ['abort 1 stalled']);
  raft.lastIndex++;
  deepEqual(pass(1000), ['removeFiles']);
});

test('a sender waits longer after each stall, until a snapshot arrives', () => {
  const attempts = new SendAttempts();
  const timeouts = (['failed', 'stalled', 'stalled', 'noSpace', 'arrived'] as const).map((outcome) => {
    attempts.recordOutcome(outcome, false);
    return attempts.timeoutMs(5000, 0);
  });
  deepEqual(timeouts, [10_000, 20_000, 40_000, 40_000, 10_000]);
});

test('etcd waits for its answer during an installation, unless that costs it too much memory', () => {
  const position = { term: 2, lastIndex: 9, committed: 9, durableIndex: 0, heldIndex: undefined };
  const waits = (missedBytes: number | undefined) => shouldDelayEtcdResponse(1e9, { ...position, missedBytes });
  deepEqual([waits(0), waits(1e9)], [true, true]);
  deepEqual([waits(undefined), waits(1e9 + 1)], [false, false]);
});
