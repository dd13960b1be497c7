// Proves: loading, dumping and importing many leases works with a heap that is too small for an object per lease.
import { equal } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { LeaseId } from '../base/ids.js';
import { LeaseStore } from '../lease/store.js';
import { committed, openStoredValues } from './values/stored-values.js';

const leases = 200_000;
/** An object per lease would need more. */
const heapMiB = 44;
const module = (path: string) => new URL(path, import.meta.url).href;

/**
 * Runs in a separate process, because the heap limit applies to a process. Prints the number of leases in the store and
 * in its dump.
 */
const program = `
  import { closeSync, openSync, writeSync } from 'node:fs';
  import { LeaseStore } from '${module('../lease/store.js')}';
  import { beginDump } from '${module('../member/snapshot/dump.js')}';
  import { emptyConfState } from '${module('../raft/memory-storage.js')}';
  import { importDatabase } from '${module('./snapshot/restore-values.js')}';
  import { openStoredValues } from '${module('../disk/values/stored-values.js')}';
  const onFatal = (cause) => { throw cause; };
  const count = (values) => {
    const store = new LeaseStore(values, 2);
    store.load(Infinity);
    return store.size;
  };
  const values = openStoredValues('first', { onFatal });
  const dump = beginDump(values, { index: 1, term: 1, revision: 1, confState: emptyConfState });
  while (!dump.plan(1 << 20));
  const file = openSync('database', 'w');
  for (let piece = dump.next(1 << 18); piece !== undefined; piece = dump.next(1 << 18)) writeSync(file, piece);
  closeSync(file);
  dump.close();
  const taken = openStoredValues('second', { onFatal });
  await importDatabase('database', taken);
  console.log(count(values), count(taken));
  await values.close();
  await taken.close();`;

test('loading, dumping and importing many leases needs little heap', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-leases-'));
  try {
    const onFatal = (cause: unknown) => {
      throw cause;
    };
    const values = openStoredValues(join(folder, 'first'), { onFatal });
    const store = new LeaseStore(values, 2);
    for (let id = 1; id <= leases; id++) store.grant(BigInt(id) as LeaseId, 600);
    await committed(values);
    await values.close();
    const flags = [`--max-old-space-size=${heapMiB}`, '--input-type=module', '-e', program];
    const printed = execFileSync(process.execPath, flags, { cwd: folder, encoding: 'utf8', stdio: 'pipe' });
    equal(printed.trim(), `${leases} ${leases}`);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
