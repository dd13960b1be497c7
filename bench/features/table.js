// @ts-check
/** Prints the results of the benchmark. */
import { median } from '../load.js';

/**
 * @import { Usage } from './meters.js'
 * @typedef {{ name: string, usages: readonly Usage[] }} Result The first usage is etcd's, and the second this build's.
 */

/** The interfaces that are summed up together. */
const kinds = {
  'members and proxies': /^(grpc|json|http|v2|proxy|gateway):/,
  'tools and the client': /^(etcdctl|etcdutl|client):/,
  starts: /^start:/,
};

/** @type {(result: Result, figure: keyof Usage, system?: number) => number} */
const ratioOf = ({ usages }, figure, system = 1) =>
  (usages[system]?.[figure] ?? Number.NaN) / (usages[0]?.[figure] ?? Number.NaN);

/** @type {(cells: readonly string[], name: string) => string} */
const joined = (cells, name) => `${cells.map((cell) => cell.padStart(8)).join('')}  ${name}`;

/** @type {(result: Result) => string} */
export function lineOf(result) {
  const cells = result.usages.map(({ cpuMs, peakMiB }, system) => [
    ...(system === 0 ? [] : [ratioOf(result, 'cpuMs', system), ratioOf(result, 'peakMiB', system)]).map((ratio) =>
      ratio.toFixed(2),
    ),
    cpuMs.toFixed(0),
    peakMiB.toFixed(0),
  ]);
  return joined([...cells.slice(1).flat(), ...(cells[0] ?? [])], result.name);
}

/** @type {(systems: readonly string[], results: readonly Result[]) => string} */
export function tableOf([reference = '', ...builds], results) {
  const sorted = results.toSorted((a, b) => ratioOf(b, 'cpuMs') - ratioOf(a, 'cpuMs'));
  const summaries = Object.entries(kinds).flatMap(([kind, pattern]) => {
    const ratios = sorted.filter(({ name }) => pattern.test(name)).map((result) => ratioOf(result, 'cpuMs'));
    const above = (/** @type {number} */ limit) => `${ratios.filter((ratio) => ratio > limit).length} above ${limit}`;
    const summary = `${kind}: ${ratios.length} rows, median ${median(ratios).toFixed(2)}, ${above(1)}, ${above(1.5)}`;
    return ratios.length === 0 ? [] : [summary];
  });
  return [
    builds.map((name) => name.padStart(32)).join('') + reference.padStart(16),
    joined([...builds.flatMap(() => ['CPU', 'memory', 'ms', 'MiB']), 'ms', 'MiB'], 'work'),
    ...sorted.map(lineOf),
    '',
    ...summaries,
  ].join('\n');
}
