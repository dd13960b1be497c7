/**
 * `node tools/steady.js [--runs 5] [--busy 4] [--pauses 0] [--at-once 1] [--ledger FILE] [--minutes N] [--anew] [NAME...]`:
 * checks that the verdicts of `.ci/run` do not depend on how busy the machine is.
 *
 * Runs each part several times next to busy loops that only use CPU, and reports parts whose verdicts differ. Names are
 * `unit`, `simulator`, and the suites in `interop/`. The default is all of them, which takes hours. `--at-once` runs
 * several parts in parallel, but never two runs of the same part. Logs go to `tmp/steady/`.
 *
 * `--ledger` keeps the outcomes in a file, and goes on from those that are there. `--minutes` starts no run after that
 * time. `--anew` forgets the outcomes of the given parts first.
 *
 * `--pauses 3000` also stops random processes of each part for up to 3,000 ms. This finds races sooner than busy loops
 * do. But suites that kill members or measure elections may fail for good reasons.
 */
import { execFileSync, spawn } from 'node:child_process';
import { createWriteStream, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { follow } from '../interop/problems.js';
import { suites } from '../interop/suites.js';
import { Ledger } from './ledger.js';
import { pauseBelow } from './pauses.js';
import { build, install, root } from './run.js';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    runs: { type: 'string', default: '5' },
    busy: { type: 'string', default: '4' },
    pauses: { type: 'string', default: '0' },
    'at-once': { type: 'string', default: '1' },
    ledger: { type: 'string' },
    minutes: { type: 'string', default: 'Infinity' },
    anew: { type: 'boolean', default: false },
  },
});

/** A run that hangs counts as failed after this time. The unit tests take an hour beside eight other parts. */
const runMsMax = 90 * 60_000;
const parts = [
  { name: 'unit', script: 'tools/test.js', flags: [] },
  { name: 'simulator', script: 'tools/sim.js', flags: ['cluster', '--planted', '--seeds', '120'] },
  ...suites.map(({ name, script }) => ({ name, script, flags: [] })),
];
const unknown = positionals.filter((name) => !parts.some((part) => part.name === name));
if (unknown.length > 0) {
  console.error(`unknown part ${unknown.join(', ')}; known: ${parts.map(({ name }) => name).join(', ')}`);
  process.exit(1);
}
const wanted = parts.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
const runs = Number(values.runs);
const endsAt = Date.now() + Number(values.minutes) * 60_000;
const ledger = new Ledger(values.ledger);
if (values.anew) for (const { name } of wanted) ledger.forget(name);
const running = new Set();
const longestPauseMs = Number(values.pauses);
const logs = join(root, 'tmp', 'steady');
const commit = execFileSync('git', ['rev-parse', '--short', 'HEAD'], { cwd: root, encoding: 'utf8' }).trim();

install();
build();
mkdirSync(logs, { recursive: true });
const loops = Array.from({ length: Number(values.busy) }, () => spawn(process.execPath, ['-e', 'for (;;);']));
try {
  await Promise.all(Array.from({ length: Number(values['at-once']) }, work));
} finally {
  for (const loop of loops) loop.kill();
}

const passes = (part) => ledger.of(part.name).map(({ passed }) => passed);
const differing = wanted.filter((part) => new Set(passes(part)).size > 1);
const failing = wanted.filter((part) => passes(part).length > 0 && !passes(part).includes(true));
const missing = wanted.filter((part) => passes(part).length < runs);
console.log(`\n${runs} runs of ${wanted.length} parts next to ${values.busy} busy loops:`);
for (const { name } of wanted) {
  const outcomes = ledger.of(name);
  const seconds = outcomes.map((outcome) => outcome.seconds);
  const verdicts = outcomes.map(({ passed }) => (passed ? 'passed' : 'FAILED')).join(' ');
  const times = outcomes.length > 0 ? `   ${Math.min(...seconds)} to ${Math.max(...seconds)} s` : '';
  console.log(`  ${name.padEnd(12)} ${verdicts}${times}`);
}
console.log(differing.length === 0 ? 'every part had the same verdict each time' : `not steady: ${namesOf(differing)}`);
if (failing.length > 0) console.log(`never passed: ${namesOf(failing)}`);
if (missing.length > 0) console.log(`runs are missing: ${namesOf(missing)}`);
process.exitCode = differing.length + failing.length + missing.length === 0 ? 0 : 1;

/** Repeatedly runs the idle part with the fewest runs, until all parts are done or time is up. */
async function work() {
  while (Date.now() < endsAt) {
    const left = wanted.filter((part) => !running.has(part) && ledger.of(part.name).length < runs);
    const part = left.sort((a, b) => ledger.of(a.name).length - ledger.of(b.name).length)[0];
    if (part === undefined) return;
    running.add(part);
    ledger.add(part.name, await run(part, ledger.of(part.name).length + 1));
    running.delete(part);
  }
}

async function run({ name, script, flags }, number) {
  const began = Date.now();
  const log = createWriteStream(join(logs, `${name}-${number}.log`));
  const child = spawn(process.execPath, [join(root, script), ...flags], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: runMsMax,
  });
  const ended = new AbortController();
  const pauses = longestPauseMs > 0 ? pauseBelow(child.pid, longestPauseMs, ended.signal) : undefined;
  const { code, problems } = await follow(child, (line) => log.write(`${line}\n`));
  ended.abort();
  await pauses;
  log.end();
  const seconds = Math.round((Date.now() - began) / 1000);
  console.log(`${name} ${number}: ${code === 0 ? 'passed' : `FAILED (${code})`} in ${seconds} s`);
  if (code !== 0) for (const line of problems.slice(0, 12)) console.log(`  ${line.slice(0, 300)}`);
  return { passed: code === 0, seconds, commit };
}

function namesOf(some) {
  return some.map(({ name }) => name).join(', ');
}
