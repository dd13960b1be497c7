// Proves: the counts equal a plain sum over the live keys, whatever changes during a count and however few children fit.

import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { runTasks } from '../base/fixtures/run-tasks.js';
import { noLease } from '../base/ids.js';
import { endOfPrefix } from '../base/keys/range-ends.js';
import { Random } from '../base/random.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import { PagedKeyIndex } from '../mvcc/index/paged-key-index.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { Store } from '../mvcc/store.js';
import { keyBytes, keyText } from '../server/fixtures/key-text.js';
import { PrefixUsage } from './prefix-usage.js';
import { rulesFromYaml } from './rules.js';

const prefixes = ['', '/a', '/a/', '/ab/', '/a/a/a'];
const parents = ['/', '/a/', '/b:'];
const words = ['a/', 'a/', 'ab/', 'b:', '\xff/', '/', 'x'.repeat(200)];

function tenantsOf(key: string): string[] {
  const children = parents
    .filter((parent) => key.startsWith(parent))
    .flatMap((parent) => {
      const length = Math.min(key.indexOf(parent.slice(-1), parent.length) + 1 || Infinity, parent.length + 256);
      return length <= key.length ? key.slice(0, length) : [];
    });
  return [...prefixes.filter((prefix) => key.startsWith(prefix)), ...children].sort();
}

for (const [seed, childrenMax] of [3, 10, 10, 1000, 1000].entries())
  test(`counts are exact with room for ${childrenMax} children (seed ${seed})`, () => {
    const random = new Random(seed);
    const store = new Store({
      index: new PagedKeyIndex(),
      values: new MemoryValues(),
      leases: { attach() {}, detach() {}, has: () => true },
    });
    const keys = Array.from(
      { length: 600 },
      (_, i) => `/${random.pick(words)}${random.pick(words)}${random.pick(words)}${i || ''}`,
    );
    const change = () => {
      const key = keyBytes(random.pick(keys));
      const txn = store.begin();
      if (random.oneIn(300)) txn.deleteRange(key.slice(0, 4), endOfPrefix(key.slice(0, 4)));
      else if (random.oneIn(4)) txn.deleteKey(key);
      else txn.put(key, random.bytes(random.below(200)), noLease);
      txn.end();
    };
    for (let i = 0; i < 1000; i++) change();
    const subjects = [...prefixes.map((prefix) => ({ prefix })), ...parents.map((eachChildOf) => ({ eachChildOf }))];
    const rules = rulesFromYaml({ rules: subjects.map((subject) => ({ ...subject, keys: '100' })) });
    ok(rules.ok);
    const taskQueue = new TaskQueue();
    const usage = new PrefixUsage(rules.value, {
      index: store.index,
      taskQueue,
      childrenMax,
      stepsPerSlice: 1,
      nowMs: () => 0,
    });
    store.sizes = usage;
    for (let i = 0; i < 300; i++) {
      change();
      if (random.oneIn(5)) runTasks(taskQueue, 0);
      if (i < 200 && random.oneIn(30)) usage.setRules(rules.value.filter(() => !random.oneIn(4)));
      if (i === 200) usage.setRules(rules.value);
    }
    while (taskQueue.hasActiveTasks) runTasks(taskQueue, 0);
    const live = keys.filter((key) => store.get(keyBytes(key)) !== undefined);
    for (const tenant of usage.tenants) {
      const own = live.filter((key) => key.startsWith(keyText(tenant.name)));
      const bytes = own.reduce((sum, key) => sum + (store.get(keyBytes(key))?.length ?? 0), 0);
      deepEqual([tenant.keys, tenant.liveBytes], [own.length, bytes], keyText(tenant.name));
    }
    const listed = usage.tenants.map(({ name }) => keyText(name));
    ok(listed.length <= prefixes.length + childrenMax);
    if (childrenMax === 1000)
      deepEqual(
        live.flatMap(tenantsOf).filter((name) => !listed.includes(name)),
        [],
      );
    for (const key of keys)
      deepEqual(
        usage
          .tenantsOf(keyBytes(key))
          .map(({ name }) => keyText(name))
          .sort(),
        tenantsOf(key),
      );
  });
