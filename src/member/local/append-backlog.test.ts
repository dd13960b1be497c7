// Proves: during an installation, the log takes as many entries as fit on the disk, and what it misses is estimated from the
// entries that were dropped.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { newMessage } from '../../raft/message.js';
import { type Entry, entryType, messageType } from '../../wire/raftpb/types.js';
import { AppendBacklog } from './append-backlog.js';

function installing(logBytesDuringInstall: number) {
  const entries: Entry[] = [];
  const unstable = { snapshot: {}, slice: () => entries };
  const log = { unstable, committed: 0, lastIndex: () => entries.length };
  const backlog = new AppendBacklog(log as never, { durable: 0 } as never, 128 << 20, {
    logBytesDuringInstall,
  } as never);
  /** Offers the committed entry at `index`. */
  const offer = (index: number, bytes: number, commit = index) => {
    const entry = { type: entryType.normal, term: 1, index, data: new Uint8Array(bytes) };
    if (backlog.admit({ ...newMessage(messageType.app, 1n as never), entries: [entry], commit })) entries.push(entry);
  };
  return { backlog, entries, offer };
}

test('small entries count with their size on disk, not in memory', () => {
  const { backlog, entries, offer } = installing(100_000);
  for (let index = 1; index <= 2000; index++) offer(index, 36);
  equal(backlog.isFull, true);
  ok(entries.length >= 1000 && entries.length <= 1250, `${entries.length} entries`);
});

for (const [storedBytes, droppedBytes] of [
  [500_000, 20],
  [20, 500_000],
] as const) {
  test(`entries of ${droppedBytes} bytes are missed by their own size after those of ${storedBytes}`, () => {
    const { backlog, entries, offer } = installing(50_000);
    while (!backlog.isFull) {
      offer(entries.length + 1, storedBytes);
      backlog.measure();
    }
    const last = entries.length;
    // The leader sends the first few again and again, and never the others.
    for (let round = 0; round < 3; round++) for (let i = 1; i <= 10; i++) offer(last + i, droppedBytes, last + 1000);
    equal(backlog.missedBytes, 1000 * (droppedBytes + 512));
  });
}
