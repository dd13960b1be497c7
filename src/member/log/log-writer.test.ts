// Proves: responses are delivered in order, and only when everything that they depend on is durable. Raft is told only
// once that its log is stored. A snapshot from the leader is recorded before all entries that follow it,
// acknowledged before it is installed, and never followed by the record of an older one.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../../base/bytes.js';
import { type MemberId, noMember } from '../../base/ids.js';
import { emptyConfState, MemoryStorage } from '../../raft/memory-storage.js';
import { localAppendThread, newMessage } from '../../raft/message.js';
import { type Message, messageType, type Snapshot } from '../../wire/raftpb/types.js';
import type { WalBatch } from '../ports/world.js';
import { LogWriter } from './log-writer.js';

class Stage {
  readonly events: string[] = [];
  readonly storage = new MemoryStorage();
  saved: (() => void)[] = [];
  installed: (() => void) | undefined;
  readonly writer = new LogWriter({
    hasPeers: () => false,
    stored() {},
    world: {
      nowMs: () => 0,
      persist: (batch) => this.events.push(`persist ${describe(batch)}`),
      saveSnapshot: (snapshot, done) => {
        this.events.push(`save ${snapshot.metadata.index}`);
        this.saved.push(done);
      },
    },
    storage: this.storage,
    deliver: ({ type, term, index }) =>
      this.events.push(type === messageType.storageAppendResp ? `stored ${index} in ${term}` : `promise ${index}`),
    install: (snapshot, { started, installed }) => {
      started();
      this.events.push(`install ${snapshot.metadata.index}`);
      this.installed = installed;
    },
  });

  take(): string[] {
    return this.events.splice(0);
  }
}

const describe = ({ entries, hardState, snapshot }: WalBatch) =>
  [
    snapshot === undefined ? '' : `snapshot ${snapshot.metadata.index}`,
    entries.length === 0 ? '' : `entries ${entries.map(({ index }) => index).join('-')}`,
    hardState === undefined ? '' : `commit ${hardState.commit}`,
  ]
    .filter((part) => part !== '')
    .join(', ');

const snapshotAt = (index: number): Snapshot => ({
  data: noBytes,
  metadata: { index, term: 2, confState: emptyConfState },
});

/** One of raft's append messages. The responses ("promises") are distinguished by their index. */
function append(indexes: readonly number[], commit: number, promises: readonly number[], snapshot?: Snapshot): Message {
  return {
    ...newMessage(messageType.storageAppend, localAppendThread),
    entries: indexes.map((index) => ({ type: 0, term: 2, index, data: noBytes })),
    term: commit > 0 ? 2 : 0,
    vote: noMember,
    commit,
    snapshot,
    responses: promises.map((index) => ({ ...newMessage(messageType.appResp, 1n as MemberId), index })),
  };
}

test('responses wait for the write before them, and a commit index alone waits for the next write', () => {
  const stage = new Stage();
  const { writer } = stage;
  writer.write(append([1, 2], 1, [12]));
  writer.write(append([], 2, [13]));
  writer.write(append([3], 0, [14]));
  deepEqual(stage.take(), ['persist entries 1-2, commit 1', 'persist entries 3, commit 2']);
  writer.persisted();
  deepEqual(stage.take(), ['promise 12', 'promise 13']);
  equal(stage.storage.lastIndex(), 2);
  writer.persisted();
  deepEqual(stage.take(), ['promise 14']);
  writer.write(append([], 3, [15]));
  deepEqual(stage.take(), ['promise 15']);
  equal(writer.takeUnwrittenHardState()?.commit, 3);
});

/** Adds raft's own response after those to others: its log is stored up to `index`. */
function withStored(message: Message, term: number, index: number): Message {
  const { snapshot } = message;
  const stored = { ...newMessage(messageType.storageAppendResp, 1n as MemberId), term, index, logTerm: 2, snapshot };
  return { ...message, responses: [...message.responses, stored] };
}

test('raft asks repeatedly while its log is being written, and is told once', () => {
  const stage = new Stage();
  const { writer } = stage;
  writer.write(withStored(append([1, 2], 1, [12]), 2, 2));
  writer.write(withStored(append([], 2, [13]), 2, 2));
  writer.write(withStored(append([], 2, [14]), 2, 2));
  writer.recordSnapshot(snapshotAt(1), () => {});
  writer.write(withStored(append([], 2, [15]), 2, 2));
  writer.write(withStored(append([3], 2, [16]), 2, 3));
  stage.take();
  writer.persisted();
  deepEqual(stage.take(), ['promise 12', 'stored 2 in 2', 'promise 13', 'promise 14']);
  writer.persisted();
  deepEqual(stage.take(), ['promise 15']);
  writer.persisted();
  deepEqual(stage.take(), ['promise 16', 'stored 3 in 2']);
});

test('raft is told again in its next term, and always after a snapshot', () => {
  const stage = new Stage();
  const { writer } = stage;
  writer.write(withStored(append([1, 2], 1, []), 2, 2));
  writer.write(withStored({ ...append([], 1, [13]), term: 3 }, 3, 2));
  writer.write(withStored({ ...append([], 2, [], snapshotAt(2)), term: 3 }, 3, 2));
  stage.take();
  writer.persisted();
  writer.persisted();
  deepEqual(stage.take(), ['stored 2 in 2', 'promise 13', 'stored 2 in 3']);
  stage.saved.shift()?.();
  writer.persisted();
  stage.installed?.();
  deepEqual(stage.take(), ['persist snapshot 2, commit 2', 'install 2', 'stored 2 in 3']);
});

test('a hard state that takes back a term, a vote or a commit index is never written', () => {
  const before = { ...append([1], 1, []), term: 4, vote: 7n as MemberId };
  for (const broken of [{ term: 3 }, { vote: 8n as MemberId }, { commit: 0 }]) {
    const { writer } = new Stage();
    writer.write(before);
    throws(() => writer.write({ ...before, ...broken }), /never taken back/);
  }
});

test('a snapshot is acknowledged once it is recorded, and only raft waits for its installation', () => {
  const stage = new Stage();
  const { writer, storage } = stage;
  writer.write(append([1, 2], 1, [12]));
  writer.write(withStored(append([], 20, [20], snapshotAt(20)), 2, 20));
  writer.write(withStored(append([21], 21, [21]), 2, 21));
  deepEqual(stage.take(), ['persist entries 1-2, commit 1', 'save 20']);
  writer.persisted();
  deepEqual(stage.take(), ['promise 12']);
  stage.saved.shift()?.();
  deepEqual(stage.take(), ['persist snapshot 20, commit 20']);
  writer.persisted();
  deepEqual(stage.take(), ['promise 20', 'persist entries 21, commit 21', 'install 20']);
  writer.write(withStored(append([22], 21, [22]), 2, 22));
  writer.persisted();
  deepEqual(stage.take(), ['persist entries 22, commit 21', 'promise 21']);
  stage.installed?.();
  deepEqual(stage.take(), ['stored 20 in 2', 'stored 21 in 2']);
  deepEqual([storage.firstIndex(), storage.lastIndex()], [21, 21]);
  writer.persisted();
  deepEqual(stage.take(), ['promise 22', 'stored 22 in 2']);
});

test('a snapshot that arrives during an installation waits for its end, as does all that follows', () => {
  const stage = new Stage();
  const { writer } = stage;
  writer.write(append([], 20, [20], snapshotAt(20)));
  stage.saved.shift()?.();
  writer.persisted();
  stage.take();
  writer.write(append([], 30, [30], snapshotAt(30)));
  writer.write(append([31], 30, [31]));
  deepEqual(stage.take(), []);
  stage.installed?.();
  deepEqual(stage.take(), ['save 30']);
});

test('two snapshots in a row', () => {
  const stage = new Stage();
  const { writer } = stage;
  writer.write(append([], 20, [20], snapshotAt(20)));
  writer.write(append([], 30, [30], snapshotAt(30)));
  for (const index of [20, 30]) {
    stage.saved.shift()?.();
    writer.persisted();
    stage.installed?.();
    equal(stage.storage.lastIndex(), index);
  }
  deepEqual(
    stage.take().filter((line) => line.startsWith('promise')),
    ['promise 20', 'promise 30'],
  );
});

test("a member's own snapshot is recorded before a newer one from the leader, or not at all", () => {
  const stage = new Stage();
  const { writer } = stage;
  const durable: number[] = [];
  writer.write(append([], 20, [20], snapshotAt(20)));
  writer.recordSnapshot(snapshotAt(5), () => durable.push(5));
  stage.saved.shift()?.();
  writer.recordSnapshot(snapshotAt(6), () => durable.push(6));
  deepEqual(stage.take(), ['save 20', 'persist snapshot 5', 'persist snapshot 20, commit 20']);
  deepEqual(durable, [6]);
  writer.persisted();
  deepEqual(durable, [6, 5]);
  writer.persisted();
  stage.installed?.();
  writer.recordSnapshot(snapshotAt(25), () => durable.push(25));
  writer.persisted();
  deepEqual(durable, [6, 5, 25]);
});
