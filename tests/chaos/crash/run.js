/**
 * `node tests/chaos/crash/run.js [--rounds 30] [--seed 1] [--writers 64] [--kind quorate] [--keep]`
 *
 * Kills the real server again and again in the middle of writes, on the same data directory, and checks the data after
 * each restart:
 *
 *     start -> many writers, compactions, hashes -> kill -9 at a random moment -> start -> check -> ...
 *
 * In every third round the writers finish first, and the log gets a torn tail while the server is down.
 *
 * `kill -9` proves that the process acknowledges nothing before it is written. It does not simulate a power cut,
 * because data that the kernel has accepted survives. The simulator's disk covers syncing.
 *
 * `--kind etcd` runs the same test on Go etcd, which shows that the test does not demand too much.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Random } from '../../../dist/base/random.js';
import { Client } from '../../harness/client.js';
import { Member } from '../../harness/member.js';
import { processScope } from '../../harness/scope.js';
import { check } from './check.js';
import { Ledger } from './ledger.js';
import { tearTail } from './tear.js';
import { Writer } from './writer.js';

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '30' },
    seed: { type: 'string', default: '1' },
    writers: { type: 'string', default: '64' },
    kind: { type: 'string', default: 'quorate' },
    keep: { type: 'boolean', default: false },
  },
});
const connections = 8;
const loadMsMax = 1200;

const random = new Random(Number(options.seed));
const writers = Array.from({ length: Number(options.writers) }, (_, i) => new Writer(i, random.fork()));
const ledger = new Ledger();
const dir = mkdtempSync(join(tmpdir(), 'quorate-crash-'));
const server = await Member.create(processScope, { program: options.kind, dir });
const { port, dataDir } = server;

let passed = 0;
let failed = 0;
await start();
for (let round = 1; round <= Number(options.rounds); round++) {
  const story = [];
  const problems = await crash(server.process, round % 3 === 0, story);
  await start();
  const client = await Client.connect(port);
  problems.push(...(await check(client, writers, ledger)));
  client.close();
  story.push(`revision ${ledger.revision}`, problems.length === 0 ? 'ok' : 'FAILED');
  console.log(`round ${round}: ${story.join(', ')}`);
  for (const problem of problems.slice(0, 10)) console.log(`  ${problem}`);
  if (problems.length === 0) passed++;
  else failed++;
}
await server.stop();
if (failed === 0 && !options.keep) rmSync(dir, { recursive: true, force: true });
else console.log(`data kept in ${dir}; seed ${options.seed}`);
console.log(`crash: ${passed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);

/**
 * Most rounds use few entries between snapshots, so that snapshots are frequent and old log files are often released.
 */
function start() {
  server.flags = [`--snapshot-count=${random.pick([500, 500, 10_000])}`, '--quota-backend-bytes=8589934592'];
  return server.start().ready();
}

/**
 * Loads the server and kills it, either in the middle of the load or after the load has finished and then with a torn
 * tail.
 */
async function crash(running, torn, story) {
  const client = await Client.connect(port, connections);
  const before = acknowledged();
  ledger.stopped = false;
  const loads = [ledger.run(client, random.fork()), ...writers.map((writer) => writer.run(client, ledger))];
  const over = Promise.allSettled(loads);
  const loadMs = 50 + random.below(loadMsMax);
  const early = await Promise.race([running.exited, new Promise((resolve) => setTimeout(resolve, loadMs, 'running'))]);
  if (torn) {
    ledger.stopped = true;
    await over;
  }
  await running.stop('SIGKILL');
  ledger.stopped = true;
  const ends = await over;
  client.close();
  story.push(`${acknowledged() - before} writes acknowledged in ${loadMs} ms`);
  if (torn && tearTail(dataDir, random)) story.push('torn tail');
  const problems = ends.filter(({ status }) => status === 'rejected').map(({ reason }) => `refused: ${reason.message}`);
  if (early !== 'running') problems.push(`the server ended by itself with ${early}: ${running.tail}`);
  return problems;
}

function acknowledged() {
  return writers.reduce((sum, writer) => sum + writer.acknowledged, 0);
}
