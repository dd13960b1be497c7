// Proves: a slice of any scan reads a bounded number of bytes, however many dropped revisions lie between the live ones.

import { equal, ok } from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { noLease } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { withBudget } from '../../base/tasks/work.js';
import { committed, openStoredValues } from '../../disk/values/stored-values.js';
import { PagedKeyIndex } from '../../mvcc/index/paged-key-index.js';
import { loadStore } from '../../mvcc/loader.js';
import { Store } from '../../mvcc/store.js';
import { hashKv } from '../../mvcc/store-hashes.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { beginDump } from './dump.js';

const sliceBytes = 64 << 10;
const leases = { has: () => true, attach() {}, detach() {} };

for (const [layout, live, deadBetween, deadBytes] of [
  ['one long run of dropped blocks', 2, 200, 30_000],
  ['dropped blocks between all live ones', 200, 1, 30_000],
  ['dropped rows in every block', 1500, 1, 3900],
] as const) {
  test(`slices are bounded with ${layout}`, async (t) => {
    const folder = fs.mkdtempSync(join(tmpdir(), 'quorate-dropped-'));
    const values = openStoredValues(folder, { onFatal: (cause) => ok(false, String(cause)) });
    t.after(() => values.close().then(() => fs.rmSync(folder, { recursive: true })));
    const store = new Store({ index: new PagedKeyIndex(), values, leases });
    // Random values, because compressed ones would be too small for a slice to reach its limit.
    const random = new Random(1);
    const put = (key: string, bytes: number) => {
      const txn = store.begin();
      txn.put(utf8(key), random.bytes(bytes), noLease);
      txn.end();
    };
    for (let i = 0; i < live; i++) {
      for (let j = 0; j < deadBetween; j++) put('changes', deadBytes);
      put(`${i}`, 1);
    }
    await committed(values);
    store.compactor.schedule(store.revision);
    while (!store.compactor.idle) store.compactor.step(0);

    const reads = t.mock.method(fs, 'readSync');
    syncBuiltinESMExports();
    t.after(() => {
      reads.mock.restore();
      syncBuiltinESMExports();
    });
    const run = (name: string, step: () => boolean) => {
      let total = 0;
      for (let isDone = false; !isDone;) {
        reads.mock.resetCalls();
        isDone = step();
        const bytes = reads.mock.calls.reduce((sum, { result = 0 }) => sum + result, 0);
        ok(bytes < 2 << 20, `a slice of ${name} read ${bytes} bytes`);
        total += bytes;
      }
      ok(total > 0, `${name} read from the files`);
    };

    const dump = beginDump(values, { index: 1, term: 1, revision: store.revision, confState: emptyConfState });
    run('the plan', () => dump.plan(sliceBytes));
    let dumpedBytes = 0;
    run('the dump', () => {
      const piece = dump.next(sliceBytes);
      dumpedBytes += piece?.length ?? 0;
      return piece === undefined;
    });
    equal(dumpedBytes, dump.sizeBytes);
    dump.close();
    const hash = withBudget(8 * sliceBytes, (budget) => hashKv(store, 0, budget));
    run('the hash', () => hash.next().done === true);
    const again = new Store({ index: new PagedKeyIndex(), values, leases });
    const loading = withBudget(200, (budget) => loadStore(again, budget));
    run('the loader', () => loading.next().done === true);
    put('changes', 1);
    store.compactor.schedule(store.revision);
    run('the next compaction', () => {
      store.compactor.step(0);
      return store.compactor.idle;
    });
  });
}
