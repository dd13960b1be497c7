/**
 * `npm run bench [-- --rounds N --seconds S --minutes M --only WORK,WORK --quick --cluster --million --out FILE]`
 *
 * Runs Go etcd and Quorate in turn on this machine, with the same loads from two
 * generators: Go's clientv3 and our own client. Prints a table with the figures of both and their ratio, and writes it
 * as JSON. Needs Go.
 *
 * `--quick` checks within 90 seconds that everything runs; its figures mean little.
 * `--cluster` compares clusters of three members instead of single members.
 * `--secured` measures TLS, users and logins. See bench/secured.js.
 * `--gateway` measures puts and gets through the JSON gateway.
 * `--v2` measures the v2 API, beside an etcd 3.4 from Debian.
 * `--million` measures a million keys of 1 KB instead. See bench/million.js.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { goProgram } from '../tests/harness/programs.js';
import { build, install, root } from '../tools/run.js';
import { buildGo } from './generators.js';
import { measureAll } from './measure.js';
import { measureMillion } from './million.js';
import { measureSecured } from './secured.js';
import { printTable } from './table.js';
import { clusterTargets, gatewayTargets, targets, v2Targets } from './targets.js';

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
    minutes: { type: 'string', default: '7' },
    only: { type: 'string', default: '' },
    quick: { type: 'boolean', default: false },
    cluster: { type: 'boolean', default: false },
    million: { type: 'boolean', default: false },
    secured: { type: 'boolean', default: false },
    gateway: { type: 'boolean', default: false },
    v2: { type: 'boolean', default: false },
    out: { type: 'string' },
  },
});

install();
build();
buildGo();
if (options.v2) goProgram('etcd-3.4');
const rows = await measure();
printTable(rows);
const table = ['million', 'secured', 'cluster', 'gateway', 'v2'].find((name) => options[name]) ?? 'bench';
const out = options.out ?? join(root, 'bench', 'out', `${table}.json`);
mkdirSync(dirname(out), { recursive: true });
writeFileSync(out, `${JSON.stringify({ machine: machine(), options, rows }, null, 2)}\n`);
console.log(`written to ${out}`);
process.exit(rows.some((row) => row.failure !== undefined) ? 1 : 0);

function measure() {
  if (options.million) return measureMillion({ quick: options.quick });
  return options.secured ? measureSecured({ quick: options.quick }) : measureTargets();
}

function measureTargets() {
  const parts = options.only.split(',');
  const single = options.v2 ? v2Targets : options.gateway ? gatewayTargets : targets;
  const old = options.v2 && {
    program: 'etcd-3.4',
    flags: ['--enable-v2'],
  };
  return measureAll(
    (options.cluster ? clusterTargets : single).filter(({ name }) => parts.some((part) => name.includes(part))),
    {
      ...(old && { server: old }),
      rounds: options.quick ? 1 : Number(options.rounds),
      seconds: options.quick ? 1 : Number(options.seconds),
      // Three processes at once take longer to compile their hot code. The v2 targets include a cluster.
      warmup: options.quick ? 0.5 : options.cluster || options.v2 ? 3 : 1,
      /** Divides all totals in a quick run. */
      shrink: options.quick ? 10 : 1,
      deadlineMs: Date.now() + Number(options.minutes) * 60_000,
      told: ({ name }, round, seconds) => console.log(`round ${round + 1}: ${name} (${seconds.toFixed(0)} s)`),
    },
  );
}

function machine() {
  const [processor] = cpus();
  return {
    processor: processor?.model ?? 'unknown',
    cores: cpus().length,
    loadBefore: loadavg()[2],
    node: process.version,
    platform: `${process.platform}-${process.arch}`,
    at: new Date().toISOString(),
  };
}
