/**
 * `node tests/differential/grpc-proxy/run.js [--clients=10000] [--seed=7] [--sequences=500] [NAME...]`: `quorate grpc-proxy` beside
 * that of Go etcd, for real clients and for crowds.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { beside } from './beside.js';
import { commandLines } from './command-lines.js';
import { crowd } from './crowd.js';
import { hung } from './hung.js';
import { load } from './load.js';
import { tours } from './tours.js';
import { twin } from './twin.js';

const scenarios = { 'command lines': commandLines, tours, twin, beside, hung, crowd, load };

const number = { type: 'string' };
const { values, positionals: wanted } = parseArgs({
  allowPositionals: true,
  options: { clients: number, seed: number, sequences: number },
});
const options = Object.fromEntries(Object.entries(values).map(([name, value]) => [name, Number(value)]));
const work = mkdtempSync(join(tmpdir(), 'quorate-grpc-proxy-'));
let passed = 0;
for (const [name, play] of Object.entries(scenarios)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  const began = Date.now();
  await play(work, options);
  console.log(`ok ${name} (${((Date.now() - began) / 1000).toFixed(1)} s)`);
  passed++;
}
rmSync(work, { recursive: true, force: true });
console.log(`grpc-proxy: ${passed} passed, 0 failed`);
process.exit(0);
