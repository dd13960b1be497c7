// Proves: only the exact request that an operator has named is skipped, and a later start knows whether it was skipped
// or applied.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { type Logger, silentLogger } from '../../base/logger.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import type { Entry } from '../../wire/raftpb/types.js';
import { entryRef, isEntryRef } from './entry-ref.js';
import { SkippedEntries } from './skipped-entries.js';

const entryAt = (index: number, content: string): Entry => ({ type: 0, term: 2, index, data: utf8(content) });

test('a named request is skipped, and recorded as such', () => {
  const values = new MemoryValues();
  const warned: string[] = [];
  const log: Logger = { ...silentLogger, warn: (text) => warned.push(text) };
  const [poison, other] = [entryAt(7, 'poison'), entryAt(9, 'other')];
  const refs = [entryRef(poison), `9:${entryRef(entryAt(9, 'not this one')).slice(2)}`];
  equal(refs.every(isEntryRef), true);

  const skipped = new SkippedEntries(refs, { values, log });
  skipped.warnIfApplied(6);
  deepEqual(warned.splice(0), []);
  const named = [entryAt(6, 'before'), poison, entryAt(8, 'after'), other].filter((entry) => skipped.shouldSkip(entry));
  deepEqual(named, [poison]);
  for (const entry of named) skipped.record(entry);
  deepEqual(warned.splice(0), [
    '--skip-entries names another request at this place, so this one is applied',
    'left out a committed request, as --skip-entries says',
  ]);
  equal(skipped.flagWith(other), `--skip-entries=${[...refs, entryRef(other)].join()}`);

  // If the flag stays in place, later starts warn only about requests that are part of the data, and not about skipped
  // ones.
  new SkippedEntries(refs, { values, log }).warnIfApplied(20);
  deepEqual(warned, ['--skip-entries names a request that is part of the data already']);
});
