// Proves: a sole voter's whole log is applied, and of other members only what is known to be committed. An entry that
// cannot be applied ends the replay before it.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { requestField } from '../apply/request-field.js';
import { noBytes, utf8 } from '../base/bytes.js';
import type { ClusterId, MemberId } from '../base/ids.js';
import { silentLogger } from '../base/logger.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { emptyConfState } from '../raft/memory-storage.js';
import { RequestHeader, writeRaftRequest } from '../wire/messages/raft-request.js';
import { Writer } from '../wire/proto/writer.js';
import type { Entry } from '../wire/raftpb/types.js';
import { Replay } from './offline-replay.js';

const ids = (...all: bigint[]) => all as MemberId[];

function put(index: number): Entry {
  // `PutRequest { key = 1, value = 2 }`
  const request = Uint8Array.of(0x0a, 1, 0x60 + (index % 20), 0x12, 1, 0x60);
  const writer = new Writer();
  writeRaftRequest(writer, requestField.put, { bytes: request, start: 0, end: request.length }, new RequestHeader());
  return { type: 0, term: 2, index, data: writer.copy() };
}

function replayOf(voters: MemberId[], entries: readonly Entry[], commit = 3): Replay {
  const snapshot = { index: 0, term: 0, confState: { ...emptyConfState, voters } };
  const replay = new Replay({
    identity: { memberId: 1n as MemberId, clusterId: 9n as ClusterId },
    values: new MemoryValues(),
    recovered: { snapshot, hardState: { term: 2, vote: 1n as MemberId, commit }, entries },
    log: silentLogger,
  });
  while (!replay.step());
  return replay;
}

const five = [1, 2, 3, 4, 5].map(put);
const revisionOf = (replay: Replay) => {
  const dump = replay.dump();
  dump.close();
  return dump.revision;
};

test('a sole voter has committed all that it has written', () => {
  equal(revisionOf(replayOf(ids(1n), five)), 6);
});

test('a sole voter leads as soon as it has applied what it knew to be committed, however long that takes', () => {
  const entries = Array.from({ length: 5000 }, (_, i) => put(i + 1));
  const replay = replayOf(ids(1n), entries, 4990);
  equal(revisionOf(replay), 5001);
});

test('one of three voters has committed what it knows of', () => {
  const replay = replayOf(ids(1n, 2n, 3n), five);
  equal(replay.applied, 3);
  equal(revisionOf(replay), 4);
});

test('an entry that cannot be applied ends the replay', () => {
  const replay = replayOf(ids(1n, 2n, 3n), [put(1), { ...put(2), data: utf8('nonsense') }, put(3)]);
  match(replay.error ?? '', /^entry 2 cannot be applied: a committed entry holds a valid request$/);
  equal(revisionOf(replay), 2);
  equal(replayOf(ids(1n, 2n), [{ type: 0, term: 2, index: 1, data: noBytes }, put(2), put(3)]).applied, 3);
});
