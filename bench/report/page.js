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
import { hasWinner, roundsMin, valuesOf } from './rounds.js';
import { headlines, reported as scenarios } from './scenarios.js';

/** @import { Figures } from './measure.js' */
/** @import { Run } from './run.js' */
/** @import { Scenario } from './scenarios.js' */

const recordPath = join(root, 'bench', 'report', 'recorded.json');
const documents = ['README.md', 'docs/reference/performance.md'].map((path) => join(root, path));
const chartPath = join(root, 'docs', 'images', 'performance.svg');
/** With enough clients to keep a member's cores busy. */
const saturating = ['3-put-3k', '3-put-many', '3-get'];
const itemized = ['3-put-3k', '3-put-one', '3-get'];
const names = { quorate: 'Quorate', etcd: 'etcd', zookeeper: 'ZooKeeper', consul: 'Consul' };

/** @param {Run} run */
export async function writePages(run) {
  const short = scenarios.filter(({ id }) =>
    ['quorate', 'etcd', ...Object.keys(run.rounds[id] ?? {})].some(
      (system) => (run.rounds[id]?.[system]?.length ?? 0) < roundsMin,
    ),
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
  writeFileSync(chartPath, chartOf('Requests per second (medians; the tables give their ranges)', groups));
  await outputOf(['npx', '--no-install', 'biome', 'format', '--write', recordPath, ...documents], { cwd: root });
}

/**
 * @param {Run} run
 * @returns {Record<string, string>}
 */
function sectionsOf(run) {
  const { quorate, etcd, node, zookeeper, consul } = run.versions;
  const { rounds, seconds, warmup } = run.timing;
  /** @type {(scenario: Scenario, ...figures: (keyof Figures)[]) => string[]} */
  const compared = ({ id }, ...figures) => figures.map((figure) => comparison(run.rounds[id] ?? {}, figure));
  /** @type {(id: string, figure: keyof Figures, unit?: number) => string} */
  const of = (id, figure, unit) => comparison(run.rounds[id] ?? {}, figure, unit);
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
      `It ran etcd ${etcd}, ZooKeeper ${zookeeper}, Consul ${consul}, and Quorate ${quorate} on Node ${node}.`,
      `Each figure is the median of ${rounds} rounds, and each round starts new servers.`,
      `Unless its name or the text says otherwise, a row is measured for ${seconds} s after a warm-up of ${warmup} s.`,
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
      ['a new Quorate member joins in, s', 'disk with history, MiB', 'disk after a compaction, MiB'],
      // etcd's time to join is left out, because it probably includes a request timeout.
      [[shown(run.figures['1-join']?.quorate?.joinSeconds), of('1-join', 'historyMiB'), of('1-join', 'compactedMiB')]],
    ),
    compactions: table(
      ['CPU of the first compaction, ms', 'CPU of the second, ms'],
      [[of('1-list', 'firstCompactionMicros', 1000), of('1-list', 'secondCompactionMicros', 1000)]],
    ),
    rivals: table(
      ['work', 'system', 'requests/s', 'their range', 'p50, ms', 'p99, ms', 'CPU, µs', 'memory, MiB'],
      scenarios
        .filter(({ rivals }) => rivals)
        .flatMap((each) =>
          rivalsOf(run, each).map(([name, { rate, p50Ms, p99Ms, cpuMicros, memoryMiB }, rates], i) => [
            i === 0 ? titleOf(each) : '',
            name,
            shown(rate),
            rangeOf(rates),
            ...[p50Ms, p99Ms, cpuMicros, memoryMiB].map(shown),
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
      ['work', 'reads and writes', 'thread switches', 'CPU of the clients, µs'],
      scenarios
        .filter(({ id }) => itemized.includes(id))
        .map((each) => [each.title, ...compared(each, 'calls', 'switches', 'clientMicros')]),
    ),
    headlines:
      [
        `Quorate ${quorate} on Node ${node} and etcd ${etcd} each shared two cores with etcd's Go client, and [each figure](docs/reference/performance.md) is the median of ${rounds} rounds.`,
        'Background work is included.\n\n',
      ].join(' ') + headlineTable(run, (values) => shown(median(values))),
    ranges: `The README's figures had these ranges over their rounds:\n\n${headlineTable(run, rangeOf)}`,
  };
}

/** @param {number[]} values */
function rangeOf(values) {
  return [...new Set([Math.min(...values), Math.max(...values)].map(shown))].join(' to ');
}

/** @type {(run: Run, summaryOf: (rounds: number[]) => string) => string} */
function headlineTable({ rounds }, summaryOf) {
  const titles = new Map(scenarios.map((each) => [each.id, titleOf(each)]));
  return table(
    ['work', 'Quorate', 'etcd'],
    headlines.map(({ id, figure, unit, title = titles.get(id) ?? id }) => {
      const [ours, theirs] = [valuesOf(rounds[id]?.quorate, figure), valuesOf(rounds[id]?.etcd, figure)];
      const cells = [ours, theirs].map((values) => `${summaryOf(values)} ${unit}`);
      return [hasWinner(ours, theirs) ? title : `${title} (no clear winner)`, ...cells];
    }),
  );
}

/**
 * @param {Run} run
 * @param {Scenario} scenario
 * @returns {[name: string, figures: Figures, rates: number[]][]}
 */
function rivalsOf(run, { id }) {
  return Object.entries(names).flatMap(([system, name]) => {
    const figures = run.figures[id]?.[system];
    return figures === undefined ? [] : [[name, figures, valuesOf(run.rounds[id]?.[system], 'rate')]];
  });
}

/** @param {Scenario} scenario */
function titleOf({ members, title }) {
  return `${members === 1 ? 'one member' : 'three members'}: ${title}`;
}

/**
 * @param {Record<string, Figures[]>} systems
 * @param {keyof Figures} figure
 */
function comparison({ quorate, etcd }, figure, unit = 1) {
  const [ours, theirs] = [valuesOf(quorate, figure), valuesOf(etcd, figure)];
  if (ours.length === 0 || theirs.length === 0) return '';
  const ratio = hasWinner(ours, theirs) ? (median(ours) / median(theirs)).toPrecision(2) : '≈';
  return `${shown(median(ours) / unit)} / ${shown(median(theirs) / unit)} (${ratio})`;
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
