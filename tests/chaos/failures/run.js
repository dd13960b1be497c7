/**
 * `node tests/chaos/failures/run.js [--scenario NAME,NAME] [--rounds 2] [--kind quorate|etcd|both] [--seed 1] [--puts 2000]
 * [--out FILE] [--keep] [--judge-times]`
 *
 * Kills, pauses and isolates three real members while clients put, get and watch through all of them. After each round
 * it checks that no acknowledged write is lost, that no linearizable read is stale, that each watcher has received
 * every event once and in order, and that all members end in the same state.
 *
 * It also prints how long writes were interrupted and how long members took to catch up. `--judge-times` checks these
 * times too, which needs a quiet machine.
 *
 * `--kind etcd` runs the same test on Go etcd. That shows that the test does not demand too much, and what times are
 * usual.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { Random } from '../../../dist/base/random.js';
import { printReport } from './report.js';
import { scenarios } from './scenarios.js';
import { Stage } from './stage.js';

const { values: options } = parseArgs({
  options: {
    scenario: { type: 'string', default: Object.keys(scenarios).join() },
    rounds: { type: 'string', default: '2' },
    kind: { type: 'string', default: 'quorate' },
    seed: { type: 'string', default: '1' },
    puts: { type: 'string', default: '2000' },
    out: { type: 'string' },
    keep: { type: 'boolean', default: false },
    'judge-times': { type: 'boolean', default: false },
  },
});
const getsPerSecond = 500;
const problemsShown = 10;
/**
 * Enough for two elections, in case the first one is split, and for starting a process and sending it what it missed.
 */
const gapMsMax = 5_000;
const catchUpMsMax = 10_000;

const names = options.scenario.split(',');
const unknown = names.filter((name) => scenarios[name] === undefined);
if (unknown.length > 0) throw new Error(`unknown scenario ${unknown.join()}; known: ${Object.keys(scenarios).join()}`);
const kinds = options.kind === 'both' ? ['etcd', 'quorate'] : [options.kind];

const random = new Random(Number(options.seed));
const work = mkdtempSync(join(tmpdir(), 'quorate-failures-'));
const results = [];
for (const name of names) for (const kind of kinds) results.push(...(await play(name, kind)));
printReport(results);
if (options.out !== undefined) {
  mkdirSync(dirname(options.out), { recursive: true });
  writeFileSync(options.out, `${JSON.stringify({ options, results }, null, 1)}\n`);
}
const failed = results.filter(({ problems }) => problems.length > 0).length;
if (failed === 0 && !options.keep) rmSync(work, { recursive: true, force: true });
else console.log(`data and logs kept in ${work}`);
console.log(`failures: ${results.length - failed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);

/** Plays all rounds of a scenario on one cluster. After a failed round it starts a new cluster. */
async function play(name, kind) {
  const scenario = scenarios[name];
  const played = [];
  let stage;
  for (let round = 1; round <= Number(options.rounds); round++) {
    const result = { name, kind, round, problems: [], figures: {} };
    try {
      if (stage === undefined) {
        const dir = join(work, `${kind}-${name}-${round}`);
        const rates = { puts: Number(options.puts), gets: getsPerSecond };
        stage = await Stage.open({ kind, dir, random: random.fork(), rates, flags: scenario.flags ?? [] });
      }
      const { problems, figures } = await stage.play(scenario);
      if (options['judge-times']) problems.push(...lateness(figures));
      Object.assign(result, { problems, figures });
    } catch (error) {
      result.problems.push(error.stack);
    }
    played.push(result);
    tell(result);
    if (result.problems.length === 0) continue;
    await stage?.close();
    stage = undefined;
  }
  await stage?.close();
  const { needs } = scenario;
  const had = needs === undefined || played.some(({ figures }) => figures[needs] > 0);
  if (!had) played.at(-1).problems.push(`no ${needs} in any round`);
  return played;
}

function lateness({ gapMs, catchUpMs }) {
  const late = [];
  if (gapMs > gapMsMax) late.push(`no write was acknowledged for ${gapMs.toFixed(0)} ms`);
  if (catchUpMs > catchUpMsMax) late.push(`members took ${catchUpMs.toFixed(0)} ms to catch up`);
  return late;
}

function tell({ name, kind, round, problems, figures }) {
  const shown = Object.entries(figures)
    .filter(([figure]) => figure !== 'healedMs')
    .map(([figure, value]) => `${figure} ${value.toFixed(0)}`);
  console.log(`${kind} ${name} ${round}: ${problems.length === 0 ? 'ok' : 'FAILED'}, ${shown.join(', ')}`);
  for (const problem of problems.slice(0, problemsShown)) console.log(`  ${problem}`);
  if (problems.length > problemsShown) console.log(`  and ${problems.length - problemsShown} more`);
}
