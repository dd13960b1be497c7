// Proves: a restore needs space for the database, not for all that was written since the snapshot. Its result has the
// history that the cluster had, and the same bytes whichever snapshot it starts from and however the changes are split.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { requestField } from '../../apply/request-field.js';
import { type Bytes, noBytes, utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { CompactionRequest, DeleteRangeRequest, PutRequest, TxnRequest } from '../../gen/api.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { RequestHeader, writeRaftRequest } from '../../wire/messages/raft-request.js';
import { encode } from '../../wire/proto/table-codec.js';
import { Writer } from '../../wire/proto/writer.js';
import { type Entry, entryType } from '../../wire/raftpb/types.js';
import { readChains } from '../chain.js';
import { extendCoverage, type Span } from '../coverage.js';
import { fingerprintOf } from '../fingerprint.js';
import { MemoryStore, someSettings } from '../fixtures/memory-store.js';
import { chainName, noAnchor } from '../format/names.js';
import { Repository } from '../repository.js';
import { withRestored } from './replay-changes.js';
import { choosePoint } from './restore-point.js';
import { RestoredState } from './restored-state.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-replay-'));
after(() => rmSync(home, { recursive: true }));

function entryOf(index: number, field: number, bytes: Bytes): Entry {
  const to = new Writer();
  writeRaftRequest(to, field, { bytes, start: 0, end: bytes.length }, new RequestHeader());
  return { index, term: 2, type: entryType.normal, data: to.bytes.slice(0, to.at) };
}

/** Overwrites 100 keys of 20 KB, and now and then adds one that stays, so that no file dies as a whole. */
function nextEntry(random: Random, { index, revision }: RestoredState): Entry {
  const key = utf8(random.oneIn(50) ? `stays/${index}` : `key/${random.below(100)}`);
  const put = { key, value: new Uint8Array(Buffer.alloc(20_000, random.bytes(5000))) };
  if (random.oneIn(60)) {
    const compaction = encode(CompactionRequest, { revision: Math.max(1, revision - random.below(3)) });
    return entryOf(index + 1, requestField.compaction, compaction);
  }
  if (random.oneIn(10)) return entryOf(index + 1, requestField.deleteRange, encode(DeleteRangeRequest, { key }));
  if (!random.oneIn(10)) return entryOf(index + 1, requestField.put, encode(PutRequest, put));
  const success = [{ requestDeleteRange: { key } }, { requestPut: put }];
  return entryOf(index + 1, requestField.txn, encode(TxnRequest, { success }));
}

function piecesOf(state: RestoredState): Bytes[] {
  const [dump, pieces] = [state.dump(), [] as Bytes[]];
  while (!dump.plan(1 << 20));
  for (let piece = dump.next(1 << 20); piece !== undefined; piece = dump.next(1 << 20)) pieces.push(piece.slice());
  dump.close();
  return pieces;
}

const digestOf = (state: RestoredState) =>
  createHash('sha256')
    .update(Buffer.concat(piecesOf(state)))
    .digest('hex');

interface Backup {
  readonly seed: number;
  readonly entries: number;
  readonly snapshotAt: number;
  readonly entriesPerFile: number;
}

/** The cluster carries out each compaction at once, except that its snapshot may find one still scheduled. */
async function backUp({ seed, entries: count, snapshotAt, entriesPerFile }: Backup) {
  const [random, repository] = [new Random(seed), new Repository(new MemoryStore(), undefined)];
  const live = new RestoredState(new MemoryValues(), someSettings, 0);
  const chain = chainName(0, 'c1', '0000');
  const mark = () => ({ index: live.index, revision: live.revision, timeMs: live.index, untilMs: live.index });
  await repository.beginChain(chain, { follows: '', reason: '' });
  live.apply({ index: 1, term: 2, type: entryType.normal, data: noBytes });
  let [entries, coverage] = [[] as Entry[], [] as readonly Span[]];
  while (live.index < count) {
    const entry = nextEntry(random, live);
    live.apply(entry);
    if (live.index === snapshotAt) {
      const database = Buffer.concat(piecesOf(live));
      await repository.putSnapshot(chain, mark(), [database], database.length);
    }
    if (live.index > snapshotAt || live.index < snapshotAt - 100) Array.from(live.compact());
    if (live.index > snapshotAt) entries.push(entry);
    if (entries.length < entriesPerFile && live.index < count) continue;
    coverage = extendCoverage(coverage, [mark()]).spans;
    const span = { ...mark(), first: live.index - entries.length + 1, anchor: noAnchor, sequence: 1 };
    await repository.putChanges(chain, span, { settings: someSettings, entries, marks: [mark()] }, coverage);
    entries = [];
  }
  return { repository, live };
}

function bytesIn(folder: string): number {
  const sizeOf = (name: string) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
  return readdirSync(folder, { recursive: true, encoding: 'utf8' }).reduce((bytes, name) => bytes + sizeOf(name), 0);
}

async function restore(repository: Repository) {
  const scratch = join(home, 'scratch');
  const point = await choosePoint(repository, await readChains(repository), { target: { kind: 'latest' } });
  let peakBytes = 0;
  const progress = () => {
    peakBytes = Math.max(peakBytes, bytesIn(scratch));
  };
  return withRestored(repository, point, { scratch, progress }, async (state) => {
    return { fingerprint: await fingerprintOf(state.parts), digest: digestOf(state), peakBytes };
  });
}

test('200 MB of overwrites of a database under 10 MB are restored within 64 MB', async (t) => {
  const { repository, live } = await backUp({ seed: 1, entries: 11_500, snapshotAt: 200, entriesPerFile: 100 });
  const { peakBytes, digest } = await restore(repository);
  t.diagnostic(`peak: ${peakBytes} bytes`);
  ok(Buffer.concat(piecesOf(live)).length < 10e6);
  ok(peakBytes < 64e6, `${peakBytes} bytes`);
  equal(digest, digestOf(live));
});

test('the result depends neither on the snapshot nor on the change files', async () => {
  for (let seed = 2; seed <= 4; seed++) {
    const digests = new Set<string>();
    for (const [snapshotAt, entriesPerFile] of [
      [2, 37],
      [600, 200],
      [1499, 1],
    ] as const) {
      const { repository, live } = await backUp({ seed, entries: 1500, snapshotAt, entriesPerFile });
      const { digest, fingerprint } = await restore(repository);
      deepEqual(fingerprint, await fingerprintOf(live.parts));
      digests.add(digest).add(digestOf(live));
    }
    equal(digests.size, 1, `seed ${seed}`);
  }
});
