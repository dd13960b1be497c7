// Proves: a salvage keeps a key deleted while a committed tombstone can be read, and otherwise says that it may be back.

import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { noBytes, text, uint64Bytes, utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { finish } from '../../base/tasks/work.js';
import { KeyValueSchema } from '../../gen/mvccpb/kv_pb.js';
import { recordAppliedRevision } from '../../member/applying/applied-revision.js';
import { WriteHistory } from '../../member/history/write-history.js';
import { appliedKey, finishedCompactionKey } from '../../mvcc/buckets.js';
import { PagedKeyIndex } from '../../mvcc/index/paged-key-index.js';
import { loadStore } from '../../mvcc/loader.js';
import { encodeRevision } from '../../mvcc/revision-bytes.js';
import { Store } from '../../mvcc/store.js';
import { valuesFolderOf } from '../data-dir/layout.js';
import { catalogIn } from '../values/catalog-entries.js';
import { committed, openStoredValues } from '../values/stored-values.js';
import { valueFileName } from '../values/value-file.js';
import { salvageValues } from './salvage.js';

function stage(t: TestContext, fileBytes = 1 << 20, contentOf = (main: number) => new Random(main).bytes(30_000)) {
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-salvage-'));
  t.after(() => rmSync(dataDir, { recursive: true }));
  const folder = valuesFolderOf(dataDir);
  const values = openStoredValues(folder, { onFatal: (cause) => ok(false, String(cause)), fileBytes });
  const damages: [path: string, at: number][] = [];
  let main = 1;
  return {
    values,
    /** Commits one revision for each change, starting at 2. `-a` deletes `a`. */
    write(...changes: string[]) {
      for (const change of changes) {
        const [key, revision, deletes] = [utf8(change.slice(-1)), BigInt(++main), change.startsWith('-')];
        const put = {
          key,
          createRevision: revision,
          modRevision: revision,
          version: 1n,
          value: contentOf(main),
        };
        values.append(main, 0, deletes, toBinary(KeyValueSchema, create(KeyValueSchema, deletes ? { key } : put)));
      }
      return committed(values);
    },
    compact(...dropped: number[]) {
      for (const each of dropped) values.drop(each, 0, false);
      values.setRecord('meta', finishedCompactionKey, encodeRevision(main));
      return committed(values);
    },
    defragment: () => new Promise((resolve) => values.defragment(resolve)),
    loseLastCommit: () => damages.push([catalogIn(folder), (values.manifest?.length ?? 0) - 1]),
    loseLastBlock: () => damages.push([join(folder, valueFileName(1)), (values.files?.last.length ?? 0) - 1]),
    /** Records the applied index, which equals the revision here, for the next commit. */
    applied(index: number) {
      values.setRecord('meta', appliedKey, uint64Bytes(index));
      recordAppliedRevision(values, index, index);
    },
    async salvage(hasLog = true) {
      await values.close();
      for (const [path, at] of damages)
        writeFileSync(
          path,
          readFileSync(path).map((byte, i) => (i === at ? ~byte : byte)),
        );
      const saved = await salvageValues({ dataDir, scratch: join(dataDir, 'scratch') }, () => hasLog);
      const leases = { has: () => true, attach() {}, detach() {} };
      const store = new Store({ index: new PagedKeyIndex(), values: saved.values, leases });
      finish(loadStore(store));
      while (!store.compactor.idle) store.compactor.step(0);
      const [keys, revisions]: [string[], number[]] = [[], []];
      store.index.scan(noBytes, undefined, 0, (key) => keys.push(text(key)) > 0);
      saved.values.scan(0, 0, Infinity, (each) => revisions.push(each) > 0);
      const [author] = finish(new WriteHistory(saved.values, store.revision).authorsOf([2]));
      await saved.values.close();
      return {
        author,
        keys: keys.join(''),
        revisions,
        takesLog: saved.canApplyLog,
        lost: saved.lost.join('\n'),
        risks: saved.risks.join('\n'),
      };
    },
  };
}

test('the write history is left out, because lost revisions may be used again', async (t) => {
  const member = stage(t);
  const history = new WriteHistory(member.values, 1);
  history.wrote(2, 'ada');
  history.save();
  await member.write('a');
  equal((await member.salvage()).author, undefined);
});

test('a lost drop list brings back neither a deleted key nor a compacted revision', async (t) => {
  const member = stage(t);
  await member.write('a', 'b', '-a', 'a', '-a', 'c', '-c', 'c', '-c', 'c', 'b');
  await member.compact(2, 3);
  member.loseLastCommit();
  await member.compact(4, 5, 6, 7, 8, 9, 10);
  const { keys, revisions } = await member.salvage();
  deepEqual([keys, revisions], ['bc', [11, 12]]);
});

test('a lost drop list is a reported risk, because the tombstone may have been reclaimed', async (t) => {
  const member = stage(t, 90_000);
  await member.write('a', 'b', 'c', '-a', 'd');
  await member.compact(2);
  member.loseLastCommit();
  match((await member.salvage()).risks, /deleted and then compacted may be back/);
});

test('the tombstones at the end of a full file outlive the commit that listed them', async (t) => {
  const member = stage(t, 60_000);
  await member.write('a');
  await member.write('-a', 'b');
  member.loseLastCommit();
  await member.write('c');
  equal((await member.salvage()).keys, 'bc');
});

test('a compressed copy outlives the commit that put it in place', async (t) => {
  const member = stage(t, 1 << 20, () => new Uint8Array(30_000));
  await member.write('a', 'b', 'b', 'c', '-a');
  await member.compact(3);
  await member.defragment();
  ok(member.values.diskBytes < member.values.sizeBytes());
  member.loseLastCommit();
  await member.write('d');
  equal((await member.salvage()).keys, 'bcd');
});

test('the unlisted end of the newest file is left to the log, and reported', async (t) => {
  const member = stage(t);
  await member.write('a');
  await member.write('-a');
  member.loseLastCommit();
  const { keys, lost, risks } = await member.salvage();
  equal(keys, 'a');
  match(lost, /bytes 300\d\d to 300\d\d of .*1\.values/);
  match(risks, /unread parts of .*1\.values .* back after a deletion/);
});

test('lost blocks are reported with their revisions', async (t) => {
  const member = stage(t);
  await member.write('a', 'b', '-a');
  member.loseLastBlock();
  await member.write('c', 'd', '-c');
  member.loseLastBlock();
  const { keys, risks } = await member.salvage();
  equal(keys, 'abcd');
  match(
    risks,
    /^keys changed in revisions 3 to 5 .* back after a deletion\nkeys changed from revision 6 on .* used again$/,
  );
});

test('an unlisted copy is left out if a later copy has replaced it', async (t) => {
  const member = stage(t);
  await member.write('a', 'b', 'b', 'c', 'e', 'f', 'g');
  await member.compact(3);
  await member.defragment();
  member.loseLastCommit();
  const path = member.values.files?.all[0]?.path ?? '';
  const outdated = readFileSync(path);
  await member.write('-a', 'd');
  await member.compact(2, 9);
  await member.defragment();
  writeFileSync(path, outdated);
  equal((await member.salvage()).keys, 'bcdefg');
});

for (const hasLog of [true, false]) {
  test(`revisions beyond an outdated applied index are ${hasLog ? 'left to the log' : 'kept if there is no log'}`, async (t) => {
    const member = stage(t);
    member.applied(4);
    await member.write('a', 'a', 'b');
    await member.compact(2);
    member.applied(6);
    await member.write('c', 'd');
    member.loseLastCommit();
    // The commit that puts the copy in place lists all revisions, but has no applied index.
    await member.defragment();
    const { revisions, takesLog } = await member.salvage(hasLog);
    deepEqual([revisions, takesLog], [hasLog ? [3, 4] : [3, 4, 5, 6], true]);
  });
}

test('the log is not applied to values whose applied index is lost', async (t) => {
  const member = stage(t);
  member.applied(3);
  await member.write('a', 'b');
  member.loseLastCommit();
  await member.write('c');
  equal((await member.salvage()).takesLog, false);
});
