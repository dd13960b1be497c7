// @ts-check
/**
 * `npm run bench:report [-- --only ID,ID --systems NAME,NAME --before DIR --rounds N --seconds S --resume --write]`
 *
 * Runs the scenarios on etcd, Quorate, ZooKeeper and Consul in turn, and prints the medians. It needs Linux.
 *
 * `--write` records the run in `recorded.json`, and generates the performance page, its chart and the README's figures from it.
 */

import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus, totalmem } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { outputOf } from '../../tests/harness/processes.js';
import { commandOf, goProgram, root } from '../../tests/harness/programs.js';
import { archiveFolder, prepareRelease } from '../../tests/harness/release-artifacts.js';
import { shippedNode } from '../../tests/harness/shipped.js';
import { printedObjects } from '../objects/objects.js';
import { buildApiServerBenchmarks } from './apiserver.js';
import { etcdLike } from './etcd.js';
import { measure } from './measure.js';
import { writePages } from './page.js';
import { consul, zooKeeper } from './rivals.js';
import { hasWinner, mediansOf, rounded, roundsMin, valuesOf } from './rounds.js';
import { reported, scenarios, selections } from './scenarios.js';

/** @import { Figures, System } from './measure.js' */

/**
 * @typedef {object} Run
 * @property {string} hardware
 * @property {Record<string, string>} versions
 * @property {{ rounds: number, seconds: number, warmup: number }} timing
 * @property {Record<string, Record<string, Figures>>} figures The medians, by scenario and system.
 * @property {Record<string, Record<string, Figures[]>>} rounds The figures of each round, likewise.
 */

const systemNames = ['etcd', 'quorate', 'before', 'zookeeper', 'consul'];
const usage = `usage: npm run bench:report -- [OPTION...]
  --only ID,ID        the scenarios to run, from the list in --help
${Object.entries(selections)
  .map(([name, ids]) => `  --${name.padEnd(17)} ${ids}`)
  .join('\n')}
  --systems NAME,NAME ${systemNames.join(', ')}
  --rounds N          how often each scenario runs (3)
  --seconds S         the length of a measurement without a fixed number of requests (8)
  --warmup S          the time under load before it (6)
  --pace N            operations a second, for the scenarios that have a fixed rate
  --before DIR        also measure the build in this clone
  --out FILE          where the medians go (bench/out/report.json)
  --resume            continue an interrupted run that had the same options
  --write             put the figures of a complete run of at least ${roundsMin} rounds into the documents`;

const options = readOptions();
if (options.help) {
  console.log(`${usage}\n\nscenarios (an ID begins with the number of members):`);
  for (const { id, title } of scenarios) console.log(`  ${id.padEnd(22)} ${title}`);
  process.exit(0);
}
const timing = { rounds: positive('rounds'), seconds: positive('seconds'), warmup: positive('warmup') };
const chosen = options.only.split(',').map((wanted) => {
  const scenario = scenarios.find(({ id }) => id === wanted);
  if (scenario === undefined) refuse(`no scenario ${wanted}`);
  const { load } = scenario;
  return load?.pace && options.pace ? { ...scenario, load: { ...load, pace: positive('pace') } } : scenario;
});

// Runs with other options keep their own samples.
const identity = JSON.stringify([options.only, options.systems, options.before, options.pace, timing]);
const samplesPath = join(
  root,
  'bench',
  'out',
  `samples-${createHash('sha256').update(identity).digest('hex').slice(0, 8)}.json`,
);
mkdirSync(join(root, 'bench', 'out'), { recursive: true });
checkOptions();
// This may download Node, so mistakes in the options are reported first.
const node = shippedNode();
const run = await measureAll(await chosenSystems());
writeFileSync(options.out, JSON.stringify(run));
for (const [id, { etcd, quorate }] of Object.entries(run.figures)) {
  if (!etcd?.rate || !quorate?.rate) continue;
  const isClear = hasWinner(valuesOf(run.rounds[id]?.quorate, 'rate'), valuesOf(run.rounds[id]?.etcd, 'rate'));
  console.log(
    `${id}: ${(quorate.rate / etcd.rate).toFixed(2)} times the rate of etcd${isClear ? '' : ', which may be chance'}`,
  );
}
if (options.write) await writePages(run);

/**
 * @param {string} why
 * @returns {never}
 */
function refuse(why) {
  console.error(`${why}\n\n${usage}`);
  process.exit(2);
}

/** @param {'rounds' | 'seconds' | 'warmup' | 'pace'} name */
function positive(name) {
  const value = Number(options[name]);
  return value > 0 && Number.isFinite(value)
    ? value
    : refuse(`--${name} takes a positive number, not ${options[name]}`);
}

function checkOptions() {
  const { before, out, resume, write } = options;
  const systems = options.systems.split(',');
  for (const name of systems) if (!systemNames.includes(name)) refuse(`no system ${name}`);
  if (!Number.isInteger(timing.rounds)) refuse(`--rounds takes a whole number, not ${timing.rounds}`);
  if (resume && !existsSync(samplesPath)) refuse('there is no run with these options to resume');
  if (
    write &&
    !(reported.every((each) => chosen.includes(each)) && systems.includes('etcd') && systems.includes('quorate'))
  )
    refuse('--write needs all scenarios, on etcd and quorate');
  if (write && timing.rounds < roundsMin) refuse(`--write needs at least ${roundsMin} rounds`);
  if (before !== undefined && !existsSync(join(before, 'dist'))) refuse(`--before: ${before} is not a built clone`);
  try {
    appendFileSync(out, '');
  } catch (error) {
    refuse(`--out: ${error instanceof Error ? error.message : error}`);
  }
}

function selected() {
  const byFlag = new Map(Object.entries(selections).map(([name, ids]) => [`--${name}`, ids]));
  return process.argv.map((word) => byFlag.get(word)).findLast(Boolean) ?? reported.map(({ id }) => id).join();
}

function readOptions() {
  try {
    return parseArgs({
      options: {
        help: { type: 'boolean', default: false },
        only: { type: 'string', default: selected() },
        ...mapValues(selections, () => /** @type {const} */ ({ type: 'boolean' })),
        out: { type: 'string', default: join(root, 'bench', 'out', 'report.json') },
        systems: { type: 'string', default: systemNames.join() },
        pace: { type: 'string' },
        before: { type: 'string' },
        rounds: { type: 'string', default: '3' },
        seconds: { type: 'string', default: '8' },
        warmup: { type: 'string', default: '6' },
        resume: { type: 'boolean', default: false },
        write: { type: 'boolean', default: false },
      },
    }).values;
  } catch (error) {
    return refuse(error instanceof Error ? error.message : String(error));
  }
}

/** @returns {Promise<System[]>} */
async function chosenSystems() {
  // Only this clone is built into a release, so a comparison starts both builds from their bundles instead.
  const startsRelease = options.before === undefined || options.write;
  /** @type {(name: string, clone: string) => System} */
  const build = (name, clone) => {
    /** @type {NonNullable<System['program']>} */
    const bundled = (program) => [...node, join(clone, 'bin', `${program.replace('etcd', 'quorate')}.js`)];
    return { ...etcdLike(name, () => bundled('etcd')), ...(!startsRelease && { program: bundled }) };
  };
  const hasRivals = chosen.some(({ rivals }) => rivals);
  /** @type {Record<string, () => System | Promise<System> | undefined>} */
  const known = {
    etcd: () => ({
      ...etcdLike('etcd', ({ load }) => commandOf(load?.system === 'v2' ? 'etcd-3.4' : 'etcd')),
      program: commandOf,
    }),
    quorate: () => ({
      ...build('quorate', root),
      ...(startsRelease && { program: (name) => [join(archiveFolder, name)] }),
    }),
    before: () => (options.before === undefined ? undefined : build('before', resolve(options.before))),
    zookeeper: () => (hasRivals ? zooKeeper() : undefined),
    consul: () => (hasRivals ? consul() : undefined),
  };
  const systems = [];
  for (const name of options.systems.split(',')) systems.push(await known[name]?.());
  if (!systems.some(Boolean)) refuse('none of these systems can run these scenarios');
  // A build must not run during a measurement.
  goProgram('load');
  if (startsRelease && chosen.some(({ start }) => start) && systems.some((system) => system?.name === 'quorate'))
    prepareRelease();
  if (chosen.some(({ load }) => load?.values === 'objects')) await printedObjects();
  if (chosen.some(({ tool }) => tool)) goProgram('benchmark');
  if (chosen.some(({ apiServer }) => apiServer)) await buildApiServerBenchmarks();
  return systems.filter((system) => system !== undefined);
}

/**
 * Each round has all scenarios, so a machine that becomes busier affects all systems alike.
 *
 * @param {readonly System[]} systems
 * @returns {Promise<Run>}
 */
async function measureAll(systems) {
  /** @type {Record<string, Record<string, Figures[]>>} */
  const samples = options.resume ? JSON.parse(readFileSync(samplesPath, 'utf8')) : {};
  for (let round = 0; round < timing.rounds; round++) {
    for (const scenario of chosen) {
      for (const system of round % 2 === 0 ? systems : [...systems].reverse()) {
        if (['zookeeper', 'consul'].includes(system.name) && !scenario.rivals) continue;
        if (scenario.start !== undefined && system.program === undefined) continue;
        if ((samples[scenario.id]?.[system.name]?.length ?? 0) > round) continue;
        const label = `${scenario.id.padEnd(22)} ${system.name.padEnd(10)}`;
        try {
          const figures = mapValues(await measure(system, scenario, timing), rounded);
          const earlier = samples[scenario.id] ?? {};
          samples[scenario.id] = { ...earlier, [system.name]: [...(earlier[system.name] ?? []), figures] };
          writeFileSync(samplesPath, JSON.stringify(samples));
          console.log(label, ...Object.entries(figures).map(([name, value]) => `${name}=${value}`));
        } catch (error) {
          console.error(label, 'FAILED:', error instanceof Error ? error.message : error);
          process.exitCode = 1;
        }
      }
    }
  }
  const { model = 'unknown' } = cpus()[0] ?? {};
  return {
    hardware: `${cpus().length} cores (${model.trim()}), ${Math.ceil(totalmem() / 2 ** 30)} GiB`,
    versions: {
      quorate: JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).version,
      etcd: /\d+\.\d+\.\d+/.exec(await outputOf(commandOf('etcd', '--version')))?.[0] ?? 'unknown',
      node: (await outputOf([...node, '--version'])).trim().slice(1),
      ...Object.fromEntries(systems.flatMap(({ name, version }) => (version ? [[name, version]] : []))),
    },
    timing,
    figures: mapValues(samples, (bySystem) => mapValues(bySystem, mediansOf)),
    rounds: samples,
  };
}

/**
 * @template From, To
 * @param {Record<string, From>} record
 * @param {(value: From, name: string) => To} change
 * @returns {Record<string, To>}
 */
function mapValues(record, change) {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, change(value, name)]));
}
