// @ts-check
/**
 * Damages the values and then the log of one member of three that hold many keys, while a client writes through the
 * others. Prints how long each repair takes, how much memory it needs, and what the client has seen meanwhile. Fails
 * if a write fails or the hashes differ. It needs Linux.
 *
 *     node tests/chaos/large-repair.js [KEYS]
 */
import { equal, ok } from 'node:assert/strict';
import { closeSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../harness/cluster.js';
import { call } from '../harness/stored-state.js';

/** @import { Member } from '../harness/member.js' */

const keys = Number(process.argv[2] ?? 1_000_000);
const valueBytes = 256;
const batch = 125;

/** @param {Member} member */
async function fill({ url }) {
  const value = btoa('v'.repeat(valueBytes));
  let next = 0;
  const write = async () => {
    for (; next < keys;) {
      const from = next;
      next += batch;
      const success = Array.from({ length: batch }, (_, i) => ({
        requestPut: { key: btoa(`key/${from + i}`), value },
      }));
      await call(url, 'txn', { success });
    }
  };
  await Promise.all(Array.from({ length: 8 }, write));
}

/** @param {string} folder */
function damageNewest(folder) {
  const names = readdirSync(folder).filter((name) => /(\.wal|catalog)$/.test(name));
  const file = openSync(join(folder, names.sort().at(-1) ?? ''), 'r+');
  writeSync(file, Buffer.alloc(16_384, 0xff), 0, 16_384, 0);
  closeSync(file);
}

/** @param {Member} member */
function peakMegabytes({ process }) {
  const [, kilobytes] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${process?.pid}/status`, 'utf8')) ?? [];
  return Math.round(Number(kilobytes) / 1024);
}

/**
 * Writes through `member` while `act` runs.
 *
 * @param {Member} member
 * @param {() => Promise<unknown>} act
 */
async function writingDuring(member, act) {
  const client = member.connect();
  await client.get('probe');
  /** @type {number[]} */
  const times = [];
  let isOver = false;
  const write = async () => {
    for (; !isOver; await sleep(2)) {
      const beganMs = performance.now();
      await client.put('probe', 'value');
      times.push(performance.now() - beganMs);
    }
  };
  const beganMs = performance.now();
  const acting = act().finally(() => {
    isOver = true;
  });
  await Promise.all([acting, write()]);
  const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
  times.sort((a, b) => a - b);
  const [p99, max] = [times[Math.floor(times.length * 0.99)], times.at(-1)].map((ms) => ms?.toFixed(1));
  return `${seconds} s; meanwhile ${times.length} writes, p99 ${p99} ms, longest ${max} ms`;
}

test(`a member with ${keys} keys of ${valueBytes} bytes is repaired while the others serve`, async (t) => {
  // The log must not reach back to the first entry, whatever the number of keys.
  const cluster = await startCluster(t, { flags: ['--snapshot-count=200', '--snapshot-catchup-entries=200'] });
  const beganMs = performance.now();
  await fill(await cluster.leader());
  console.log(`wrote the keys in ${((performance.now() - beganMs) / 1000).toFixed(1)} s`);
  const leader = await cluster.leader();
  const victim = cluster.members.find((member) => member !== leader);
  ok(victim !== undefined);
  await victim.stop('SIGKILL');
  const restart = () => writingDuring(leader, () => cluster.start(victim).ready());
  console.log(`start without damage: ${await restart()}; peak memory ${peakMegabytes(victim)} MB`);
  for (const folder of ['snap/values', 'wal']) {
    await victim.stop('SIGKILL');
    damageNewest(join(victim.dataDir, 'member', folder));
    console.log(`repair of ${folder}: ${await restart()}; peak memory ${peakMegabytes(victim)} MB`);
    equal(await victim.metric('quorate_repairs_total'), 1);
    const { revision } = (await call(victim.url, 'range', { key: btoa('probe') })).header;
    /** @type {Record<string, unknown>[]} */
    const hashes = await Promise.all([victim, leader].map(({ url }) => call(url, 'hashKV', { revision })));
    equal(hashes[0]?.hash, hashes[1]?.hash);
  }
});
