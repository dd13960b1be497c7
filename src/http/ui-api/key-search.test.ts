// Proves: a search finds the same keys as a plain list, for its reader, at any revision and in any slices.

import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { allKeys } from '../../auth/key-range.js';
import { KeyRanges } from '../../auth/key-ranges.js';
import { type Bytes, noBytes, text, utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { Usage } from '../../base/metrics/usage.js';
import { Random } from '../../base/random.js';
import { type Task, TaskQueue } from '../../base/tasks/task-queue.js';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import { folderView } from './folder-view.js';
import { KeySearch, type SearchDeps } from './key-search.js';
import type { FolderQuery, TreePage } from './key-tree.js';
import { compilePattern, literalPattern, type Pattern } from './pattern.js';
import { Query } from './query.js';
import { re2 } from './re2.js';

function memberWith(count: number) {
  const few = new MemoryCluster(1);
  few.untilLeader();
  const { store } = few.member(1).assembled;
  for (let i = 0; i < count; i++) few.member(1).put(`${i % 3 === 0 ? 'app' : 'job'}/${i}`, 'x');
  few.settle();
  return { few, store };
}

function patternFor(source: string) {
  const found = compilePattern(source);
  if (!found.ok) throw new Error(found.error);
  return found.pattern;
}

function startSearch(
  deps: SearchDeps,
  folder: FolderQuery,
  pattern: Pattern,
  done: (page: TreePage | undefined) => void,
): Task {
  return new TaskQueue().start(new KeySearch(deps, folder, pattern).slices(done));
}

test('all pages of a search are what a plain list says', () => {
  const { few, store } = memberWith(300);
  const before = store.revision;
  few.member(1).put('app/new17', 'x');
  few.settle();
  const keys = Array.from({ length: 300 }, (_, i) => `${i % 3 === 0 ? 'app' : 'job'}/${i}`);
  forSeeds(50, (random) => {
    const source = random.pick(['7', '17$', '^app', 'b/1.$', 'none']);
    const revision = random.pick([0, before]);
    const readable =
      random.below(2) === 0 ? [allKeys] : new KeyRanges([{ start: utf8('app/1'), end: utf8('job/2') }]).merged;
    const all = revision === 0 ? [...keys, 'app/new17'] : keys;
    const isReadable = (key: string) => new KeyRanges(readable).coversKey(utf8(key));
    const expected = all.filter((key) => new RegExp(source).test(key) && isReadable(key)).sort();
    const found: string[] = [];
    let from: Bytes | undefined = noBytes;
    while (from !== undefined) {
      let page: TreePage | undefined;
      // The clock runs, so that slices end early.
      let nowMs = 0;
      const deps = { store, readable, nowMs: () => nowMs++ };
      const folder = { prefix: noBytes, from, limit: 1 + random.below(9), revision };
      const search = startSearch(deps, folder, patternFor(source), (result) => {
        page = result;
      });
      while (page === undefined) search.step(nowMs);
      found.push(...page.entries.map(({ key }) => text(key)));
      from = page.next;
    }
    deepEqual(found, expected);
  });
});

test('a search answers after a second, and the next one goes on', () => {
  const { store } = memberWith(3);
  const page: (TreePage | undefined)[] = [];
  let nowMs = 0;
  const deps = { store, readable: [allKeys], nowMs: () => nowMs };
  const folder = { prefix: noBytes, from: noBytes, limit: 9, revision: 0 };
  const search = startSearch(deps, folder, patternFor('none'), (result) => page.push(result));
  // Other work takes all the time.
  const busy = { ...deps, nowMs: () => nowMs + 5 };
  const late = startSearch(busy, folder, patternFor('none'), (result) => page.push(result));
  for (; page.length === 0; nowMs += 100) equal(late.step(nowMs), nowMs < 1000 ? 0 : Number.POSITIVE_INFINITY);
  equal(page[0]?.next?.length, 0);
  search.step(nowMs);
  deepEqual(page[1], { entries: [], next: undefined });
});

test('a hard pattern matches one long key in a slice, and is rejected for a key that is too long for it', () => {
  const { few, store } = memberWith(0);
  const random = new Random(1);
  const letters = (length: number) => Array.from({ length }, () => random.pick(['a', 'b'])).join('');
  for (let i = 0; i < 10; i++) few.member(1).put(`long/${letters(500)}`, 'x');
  few.member(1).put(`longer/${letters(100_000)}c`, 'x');
  few.settle();
  const searched = (prefix: string, pattern: Pattern) => {
    const pages: (TreePage | undefined)[] = [];
    // A slice ends when it asks for the time.
    let calls = 0;
    const deps = { store, readable: [allKeys], nowMs: () => 5 * (calls++ % 2) };
    const folder = { prefix: utf8(prefix), from: noBytes, limit: 9, revision: 0 };
    const search = startSearch(deps, folder, pattern, (page) => pages.push(page));
    let slices = 0;
    for (; pages.length === 0; slices++) search.step(0);
    return { found: pages[0]?.entries.length, slices };
  };
  const hard = patternFor('(a|b)*a[ab]{450}c');
  deepEqual(searched('long/', hard), { found: 0, slices: 10 });
  equal(searched('longer/', hard).found, undefined);
  equal(searched('longer/', patternFor('[ab]c$')).found, 1);
  equal(searched('longer/', literalPattern(utf8('c'))).found, 1);
});

test('long keys make short pages, and the next one begins at a short key', () => {
  const { few, store } = memberWith(0);
  for (const name of 'abcde') few.member(1).put(name + 'x'.repeat(100_000), '');
  few.settle();
  let page: TreePage | undefined;
  const folder = { prefix: noBytes, from: noBytes, limit: 1000, revision: 0 };
  const search = startSearch({ store, readable: [allKeys], nowMs: () => 0 }, folder, patternFor('x'), (found) => {
    page = found;
  });
  while (search.step(0) === 0);
  deepEqual([page?.entries.length, page?.next], [3, utf8('d')]);
});

test("a burst of searches compiles one pattern in each slice of its client's time", (t) => {
  const { store, leases } = memberWith(1).few.member(1).assembled;
  const taskQueue = new TaskQueue();
  const deps = { store, leases, taskQueue, readable: [allKeys], usage: new Usage('client'), nowMs: () => 0 };
  const compile = t.mock.method(re2().RE2JS, 'compile');
  const results: string[] = [];
  const patterns = ['app', '(', 'job'];
  for (const each of patterns)
    folderView(deps, new Query(`matches=${each}`), (result) => results.push(...Object.keys(result)));
  for (const [slices] of patterns.entries()) {
    equal(compile.mock.callCount(), slices);
    taskQueue.stepClientTask();
  }
  while (taskQueue.isClientTaskDue) taskQueue.stepClientTask();
  deepEqual(results, ['error', 'json', 'json']);
});
