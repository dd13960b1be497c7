// @ts-check
/**
 * `node bench/quotas.js [TENANTS...]`: what `--quotas-file` costs one member, beside the same member without it and etcd.
 *
 * Each tenant has a limit on its bytes, its keys and its rate, inside a rule for all of them. 200 callers put 256 bytes
 * to the tenants in turn. The members take turns too, and the figure is the median of five rounds after a warm-up.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startMember } from '../tests/harness/member.js';
import { cpuSeconds, residentMiB } from '../tests/harness/resource-usage.js';
import { processScope, tempDir } from '../tests/harness/scope.js';

const counts = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [100, 10_000];
if (!counts.every((count) => Number.isInteger(count) && count > 0)) {
  console.error('usage: node bench/quotas.js [TENANTS...]');
  process.exit(2);
}

const [puts, callers, rounds] = [50_000, 200, 5];
const value = 'v'.repeat(256);
const rules = [
  { prefix: '/tenants/', liveBytes: '10GB' },
  { eachChildOf: '/tenants/', liveBytes: '1GB', keys: 1e6, bytesPerSecond: '1GB' },
];
const path = join(tempDir(processScope), 'quotas.json');
writeFileSync(path, JSON.stringify({ rules }));
const systems = { etcd: { program: 'etcd' }, 'without rules': {}, 'with rules': { flags: [`--quotas-file=${path}`] } };

for (const tenants of counts) {
  const runs = [];
  for (const [name, options] of Object.entries(systems)) {
    const member = await startMember(processScope, options);
    runs.push({ name, member, etcd: member.connect(), micros: /** @type {number[]} */ ([]) });
  }
  for (let round = 0; round <= rounds; round++)
    for (const { member, etcd, micros } of runs) {
      const before = cpuSeconds(`${member.process?.pid}`);
      let next = 0;
      const write = async () => {
        for (let i = next++; i < puts; i = next++) await etcd.put(`/tenants/tenant-${i % tenants}/key-${i}`, value);
      };
      await Promise.all(Array.from({ length: callers }, write));
      if (round > 0) micros.push((1e6 * (cpuSeconds(`${member.process?.pid}`) - before)) / puts);
    }
  for (const { name, member, micros } of runs) {
    const median = micros.sort((a, b) => a - b)[rounds >> 1]?.toFixed(1);
    console.log(
      `${tenants} tenants, ${name}: ${median} µs of CPU for a put, ${residentMiB(`${member.process?.pid}`).toFixed(0)} MiB resident`,
    );
    await member.stop();
  }
}
process.exit(0);
