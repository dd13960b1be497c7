// @ts-check
/**
 * Writes the figures of a run into the documents, between comments such as `<!-- figures: rates -->` and `<!-- end -->`.
 * `node bench/report/page.js` does that again for the recorded run.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { outputOf } from '../../tests/harness/processes.js';
import { root } from '../../tests/harness/programs.js';
import { median } from '../load.js';
import { chartOf } from './chart.js';
import { headlineRoundsMin, headlines, reported as scenarios } from './scenarios.js';

/** @import { Figures } from './measure.js' */
/** @import { Run } from './run.js' */
/** @import { Scenario } from './scenarios.js' */

const recordPath = join(root, 'bench', 'report', 'recorded.json');
const documents = ['README.md', 'docs/reference/performance.md'].map((path) => join(root, path));
const chartPath = join(root, 'docs', 'images', 'performance.svg');
/** With enough clients to keep a member's cores busy. */
const saturating = ['3-put-3k', '3-put-many', '3-get', '1-put-many', '1-get'];
const itemized = ['3-put-3k', '3-put-one', '3-get', '3-kubernetes', '3-cloud', '3-cloud-one'];
const names = { quorate: 'Quorate', etcd: 'etcd', zookeeper: 'ZooKeeper', consul: 'Consul' };

/** @param {Run} run */
export async function writePages(run) {
  const missing = scenarios.filter(({ id }) => !run.figures[id]?.etcd || !run.figures[id]?.quorate);
  if (missing.length > 0) throw new Error(`the run lacks ${missing.map(({ id }) => id).join(', ')}`);
  const short = headlines.filter(({ id }) =>
    ['quorate', 'etcd'].some((system) => (run.quoted[id]?.[system]?.length ?? 0) < headlineRoundsMin),
  );
  if (short.length > 0) throw new Error(`the run lacks rounds of ${short.map(({ id }) => id).join(', ')}`);
  const sections = sectionsOf(run);
  for (const path of documents) {
    const filled = readFileSync(path, 'utf8').replace(
      /(<!-- figures: (\w+) -->\n).*?(<!-- end -->)/gs,
      (_, start, name, end) => `${start}\n${sections[name]}\n\n${end}`,
    );
    writeFileSync(path, filled);
  }
  // The build that was measured for comparison is no part of today's product.
  writeFileSync(
    recordPath,
    JSON.stringify(run, (name, value) => (name === 'before' ? undefined : value)),
  );
  const groups = scenarios
    .filter(({ rivals }) => rivals)
    .map((scenario) => ({
      title: titleOf(scenario),
      bars: rivalsOf(run, scenario).map(([name, { rate = 0 }]) => ({ name, value: rate })),
    }));
  writeFileSync(chartPath, chartOf('Requests per second', groups));
  await outputOf(['npx', '--no-install', 'biome', 'format', '--write', recordPath, ...documents], { cwd: root });
}

/**
 * @param {Run} run
 * @returns {Record<string, string>}
 */
function sectionsOf(run) {
  const { etcd, node, zookeeper, consul } = run.versions;
  const { rounds, seconds, warmup } = run.timing;
  /** @type {(scenario: Scenario, ...figures: (keyof Figures)[]) => string[]} */
  const compared = ({ id }, ...figures) => figures.map((figure) => comparison(run.figures[id] ?? {}, figure));
  /** @type {(id: string, figure: keyof Figures, unit?: number) => string} */
  const of = (id, figure, unit) => comparison(run.figures[id] ?? {}, figure, unit);
  const headlineRounds = Math.max(rounds, headlineRoundsMin);
  /** @param {number} size */
  const cluster = (size) =>
    table(
      ['work', 'requests/s', 'p50, ms', 'p99, ms', 'CPU, µs', 'main thread, µs', 'anonymous, MiB', 'resident, MiB'],
      scenarios
        .filter(({ members, load, tool, apiServer }) => members === size && (load ?? tool ?? apiServer))
        .filter(({ thenJoin }) => !thenJoin)
        .map((each) => [
          each.title,
          ...compared(each, 'rate', 'p50Ms', 'p99Ms', 'cpuMicros'),
          shown(run.figures[each.id]?.quorate?.mainThreadMicros),
          ...compared(each, 'anonymousMiB', 'memoryMiB'),
        ]),
    );
  return {
    method: [
      `The machine has ${run.hardware}, which servers and clients share.`,
      `It ran etcd ${etcd}, ZooKeeper ${zookeeper}, Consul ${consul}, and Quorate on Node ${node}.`,
      `Each round starts new servers. In the rows that the README quotes, the figures of Quorate and etcd are the median of ${headlineRounds} rounds. All others are ${rounds === 1 ? 'from one' : `the median of ${rounds}`}.`,
      `Unless its name or the list below says otherwise, a row is measured for ${seconds} s after a warm-up of ${warmup} s.`,
    ].join(' '),
    three: cluster(3),
    one: cluster(1),
    idle: table(
      ['cluster', 'CPU, µs a second', 'anonymous, MiB', 'resident, MiB'],
      scenarios
        .filter(({ load, tool, apiServer, start }) => !(load ?? tool ?? apiServer ?? start))
        .map((each) => [titleOf(each), ...compared(each, 'cpuMicros', 'anonymousMiB', 'memoryMiB')]),
    ),
    starts: table(
      ['program', 'CPU, ms', 'anonymous, MiB'],
      scenarios
        .filter(({ start }) => start)
        .map((each) => [each.title, of(each.id, 'cpuMicros', 1000), of(each.id, 'anonymousMiB')]),
    ),
    large: table(
      ['a new member joins in, s', 'disk with history, MiB', 'disk after a compaction, MiB'],
      [[of('1-join', 'joinSeconds'), of('1-join', 'historyMiB'), of('1-join', 'compactedMiB')]],
    ),
    rivals: table(
      ['work', 'system', 'requests/s', 'p50, ms', 'p99, ms', 'CPU, µs', 'memory, MiB'],
      scenarios
        .filter(({ rivals }) => rivals)
        .flatMap((each) =>
          rivalsOf(run, each).map(([name, { rate, p50Ms, p99Ms, cpuMicros, memoryMiB }], i) => [
            i === 0 ? titleOf(each) : '',
            name,
            ...[rate, p50Ms, p99Ms, cpuMicros, memoryMiB].map(shown),
          ]),
        ),
    ),
    cores: table(
      [
        'work',
        'CPU of one etcd member, µs',
        "main thread of Quorate's leader, µs",
        'cores that etcd needs to match Quorate',
      ],
      scenarios
        .filter(({ id }) => saturating.includes(id))
        .map((each) => {
          const { etcd, quorate } = run.figures[each.id] ?? {};
          const [theirs, ours] = [(etcd?.cpuMicros ?? 0) / each.members, quorate?.mainThreadMicros ?? 0];
          return [titleOf(each), shown(theirs), shown(ours), (theirs / ours).toFixed(1)];
        }),
    ),
    costs: table(
      ['work', 'reads and writes', 'thread switches', 'CPU of the clients, µs', 'CPU of the emulator, µs'],
      scenarios
        .filter(({ id }) => itemized.includes(id))
        .map((each) => [each.title, ...compared(each, 'calls', 'switches', 'clientMicros', 'emulatorMicros')]),
    ),
    headlines:
      [
        `Quorate on Node ${node} and etcd ${etcd} each shared two cores with etcd's Go client, and [each figure](docs/reference/performance.md) is the median of ${headlineRounds} rounds.`,
        'A rate is measured with differing values for 20 s after a warm-up, and is charged for a growing backlog of compression.\n\n',
      ].join(' ') + headlineTable(run, (values) => shown(median(values))),
    ranges: `The README's figures had these ranges over their rounds:\n\n${headlineTable(run, rangeOf)}`,
  };
}

/** @param {number[]} values */
function rangeOf(values) {
  return [...new Set([Math.min(...values), Math.max(...values)].map(shown))].join(' to ');
}

/** @type {(run: Run, summaryOf: (rounds: number[]) => string) => string} */
function headlineTable({ quoted }, summaryOf) {
  const titles = new Map(scenarios.map((each) => [each.id, titleOf(each)]));
  return table(
    ['work', 'Quorate', 'etcd'],
    headlines.map(({ id, unit, title = titles.get(id) ?? id }) => [
      title,
      ...['quorate', 'etcd'].map((system) => `${summaryOf(quoted[id]?.[system] ?? [])} ${unit}`),
    ]),
  );
}

/**
 * @param {Run} run
 * @param {Scenario} scenario
 * @returns {[name: string, figures: Figures][]}
 */
function rivalsOf(run, { id }) {
  return Object.entries(names).flatMap(([system, name]) => {
    const figures = run.figures[id]?.[system];
    return figures === undefined ? [] : [[name, figures]];
  });
}

/** @param {Scenario} scenario */
function titleOf({ members, title }) {
  return `${members === 1 ? 'one member' : 'three members'}: ${title}`;
}

/**
 * @param {Record<string, Figures>} systems
 * @param {keyof Figures} figure
 */
function comparison({ quorate, etcd }, figure, unit = 1) {
  const [ours, theirs] = [quorate?.[figure], etcd?.[figure]];
  if (ours === undefined || theirs === undefined) return '';
  return `${shown(ours / unit)} / ${shown(theirs / unit)} (${(ours / theirs).toPrecision(2)})`;
}

/** @param {number | undefined} value */
function shown(value) {
  return value?.toLocaleString('en-US', { maximumSignificantDigits: 2 }) ?? '';
}

/**
 * @param {readonly string[]} heads
 * @param {readonly (readonly string[])[]} rows
 */
function table(heads, rows) {
  return [heads, heads.map(() => '-'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await writePages(JSON.parse(readFileSync(recordPath, 'utf8')));
