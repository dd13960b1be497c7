// Proves: under the manual's rules, a tenant that leaks keys, history, leases and watches costs its neighbor no request.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { startCluster } from '../harness/cluster.js';
import { root } from '../harness/programs.js';
import { tempDir } from '../harness/scope.js';

const guide = readFileSync(join(root, 'docs/how-to/quotas.md'), 'utf8');
const retentionSeconds = 60 * /--auto-compaction-retention=(\d+)m/.exec(guide)[1];
/** Time runs this much faster. The memory stays, and so do the counts and the amount of history. */
const scale = 6;
const times = (size, factor) => size.replace(/\d+/, (amount) => amount * factor);

function scaledRules() {
  const { rules } = parse(/```yaml\n([^`]*)/.exec(guide)[1]);
  for (const rule of rules)
    if (rule.eachUser) rule.requestsPerSecond *= 60;
    else {
      // Live values take no memory, and would take hours to write.
      rule.liveBytes = times(rule.liveBytes, 1 / 100);
      // The reserves of a low rate are fixed, so the rate stands in for them: 48 KiB of updates weigh as much as 24 KiB.
      rule.bytesPerSecond = `${(Number.parseInt(rule.bytesPerSecond, 10) + 24) * scale}KiB`;
    }
  return JSON.stringify({ rules });
}

test('four leaks in turn on three members of 256 MiB', { timeout: 300_000 }, async (t) => {
  const path = join(tempDir(t), 'quotas.json');
  writeFileSync(path, scaledRules());
  const { members } = await startCluster(t, {
    flags: [
      `--quotas-file=${path}`,
      `--memory-limit-bytes=${256 << 20}`,
      `--quota-backend-bytes=${256 << 20}`,
      `--auto-compaction-retention=${retentionSeconds / scale}s`,
      '--bcrypt-cost=4',
    ],
  });
  const { auth } = members[0].connect();
  for (const name of ['root', 'shop', 'billing']) {
    await auth.addUser(name, 'secret');
    await auth.addRole(name);
    await auth.grantPermission(name, 'readwrite', { prefix: `/tenants/${name}/` });
    await auth.grantRole(name, name);
  }
  await auth.enable();
  const clientsOf = (user) => members.map((member) => member.connect({ auth: { user, password: 'secret' } }));
  const failures = [];
  let [rounds, next, isOver] = [0, 0, false];
  t.after(() => (isOver = true));
  const round = async (etcd, key) => {
    const watch = etcd.watch(key);
    await watch.ready;
    const { id } = await etcd.leases.grant(600);
    await etcd.put(key, 'v', { lease: id });
    await watch.next();
    watch.close();
    await etcd.leases.revoke(id);
  };
  const neighbors = clientsOf('billing').map(async (etcd) => {
    for (; !isOver; await sleep(200))
      await round(etcd, `/tenants/billing/${rounds++}`).catch((error) => failures.push(error.message));
  });
  const shops = clientsOf('shop');
  /** Repeats `step` through every member until a quota is full, and resolves to the number of successes. */
  const leak = async (callers, step, untilMs = Infinity) => {
    let count = 0;
    const repeat = async (etcd) => {
      while (!isOver && Date.now() < untilMs)
        try {
          await step(etcd);
          count++;
        } catch (error) {
          if (error.is('quotaExceeded')) return;
          if (!error.is('rateExceeded', 'tooManyRequests')) throw error;
        }
    };
    await Promise.all(shops.flatMap((etcd) => Array.from({ length: callers }, () => repeat(etcd))));
    return count;
  };
  const pastTwoCompactions = () => Date.now() + (2500 * retentionSeconds) / scale;
  const putAll = (etcd, keyOf) =>
    etcd
      .txn()
      .then(...Array.from({ length: 100 }, (_, at) => etcd.at(keyOf(at)).put('')))
      .commit();
  let peakBytes = 0;
  const measuring = (async () => {
    for (; !isOver; await sleep(500))
      peakBytes = Math.max(peakBytes, await members[0].metric('quorate_state_memory_bytes'));
  })();
  const rewrites = await leak(8, (etcd) => putAll(etcd, (at) => `/tenants/shop/c${at}`), pastTwoCompactions());
  const createAndDelete = async (etcd) => {
    const prefix = `/tenants/shop/${(next++).toString(36)}/`;
    await putAll(etcd, (at) => prefix + at);
    await etcd.delete({ prefix });
  };
  const deletions = await leak(8, createAndDelete, pastTwoCompactions());
  const value = randomBytes(16 << 10);
  await shops[0].put('/tenants/shop/0', value);
  const keys = await leak(4, (etcd) => etcd.put(`/tenants/shop/${next++}`, value));
  const updates = await leak(4, (etcd) => etcd.put('/tenants/shop/0', value), pastTwoCompactions());
  equal(await leak(50, (etcd) => etcd.leases.grant(86_400)), 30_000);
  equal(await leak(50, (etcd) => etcd.watch(`/tenants/shop/${next++}`).ready), 15_000);
  await sleep(1000);
  isOver = true;
  await Promise.all([...neighbors, measuring]);
  t.diagnostic(
    `${100 * rewrites} small rewrites and ${100 * deletions} deleted keys took up to ${peakBytes} bytes of memory`,
  );
  t.diagnostic(`${keys} keys and ${updates} updates, beside ${rounds} rounds of the neighbor`);
  ok(rewrites > 0 && deletions > 0 && keys > 0 && updates > 0 && rounds > 0);
  deepEqual(failures, []);
});
