// @ts-check
/**
 * Compares the results of mixed loads with etcd's.
 *
 * The rule: a server delivers events correctly, and holds no election, loses no lease and is not killed where etcd does
 * not. The aims: in nine of ten loads, each probe's p99 is at most etcd's or under 50 ms, and nothing is ever over three
 * times worse than on etcd. The median load's put has at most etcd's p99 on a warm cluster, and twice that on a new one.
 */

/** @import { Load } from './draw.js' */
/** @import { Figures, Outcome } from './measure.js' */

/**
 * @typedef {Outcome & { load: Load, server: string, wallSeconds: number }} Result
 * @typedef {{ seed: number, name: string, figure: 'p99 ms' | 'done', ratio: number }} Row A ratio over 1 is worse than etcd.
 * @typedef {{ loads: number, broken: string[], incomparable: number[], slow: number[], rows: Row[] }} Comparison
 */

export const reference = 'etcd';
const fastMs = 50;
const ratioMax = 3;
const fastShareMin = 0.9;
const putRatioMax = { new: 2, warm: 1 };

/** @type {(result: Outcome) => Record<string, string>} What went wrong, by its kind. */
function incidentsOf({ elections, isLeaseLost, kills, failure }) {
  return {
    ...(elections > 0 && { election: `elections: ${elections}` }),
    ...(isLeaseLost && { lease: 'lost the lease' }),
    ...(kills.length > 0 && { kill: `ended ${kills.join(', ')}` }),
    ...(failure !== undefined && { failure }),
  };
}

/** @type {(result: Outcome) => Record<string, Figures>} */
const metersOf = ({ probes, activities }) => ({ ...probes, ...activities });

/** @type {(results: readonly Result[], server: string) => Map<number, Result>} A repeated run replaces the earlier one. */
const latestOf = (results, server) =>
  new Map(results.filter((result) => result.server === server).map((result) => [result.load.seed, result]));

/** @type {(results: readonly Result[], server: string) => Comparison} */
export function compare(results, server) {
  const references = latestOf(results, reference);
  /** @type {Comparison} */
  const comparison = { loads: 0, broken: [], incomparable: [], slow: [], rows: [] };
  for (const [seed, ours] of latestOf(results, server)) {
    const theirs = references.get(seed);
    const excused = theirs === undefined ? {} : incidentsOf(theirs);
    const incidents = Object.entries(incidentsOf(ours)).flatMap(([kind, text]) => (kind in excused ? [] : [text]));
    comparison.broken.push(...[...incidents, ...ours.violations].map((text) => `seed ${seed}: ${text}`));
    // The requests to a dead member fail at once, which is no latency to compare with.
    if (theirs === undefined || 'kill' in excused || 'failure' in excused) {
      comparison.incomparable.push(seed);
      continue;
    }
    comparison.loads++;
    const rows = rowsOf(ours, theirs);
    const isSlow = rows.some(({ name, figure, ratio }) => name in ours.probes && figure === 'p99 ms' && ratio > 1);
    const isFailing = Object.entries(ours.probes).some(
      ([name, { errors }]) => errors > (theirs.probes[name]?.errors ?? 0),
    );
    if (isSlow || isFailing || ours.failure !== undefined) comparison.slow.push(seed);
    comparison.rows.push(...rows);
  }
  comparison.rows.sort((a, b) => b.ratio - a.ratio);
  return comparison;
}

/** @type {(ours: Result, theirs: Result) => Row[]} */
function rowsOf(ours, theirs) {
  const { seed } = ours.load;
  return Object.entries(metersOf(ours)).flatMap(([name, own]) => {
    const other = metersOf(theirs)[name];
    if (other === undefined) return [];
    // The last request may end just inside or outside the window, which must not decide between small counts.
    /** @type {Row[]} */
    const rows = [{ seed, name, figure: 'done', ratio: (other.done + 1) / (own.done + 1) }];
    if (own.p99Ms >= fastMs) rows.push({ seed, name, figure: 'p99 ms', ratio: own.p99Ms / other.p99Ms });
    return rows;
  });
}

/** @type {(results: readonly Result[]) => string[]} */
export const serversOf = (results) => [...new Set(results.map(({ server }) => server))];

/** @type {(results: readonly Result[], rowsShown: number) => string} */
export function summarize(results, rowsShown) {
  const parts = byPass(results).map(([pass, own]) => `==== ${pass} clusters\n\n${summarizePass(own, rowsShown)}`);
  return [...parts, summarizePuts(results)].join('\n\n');
}

/** @type {(results: readonly Result[]) => [Result['pass'], Result[]][]} */
export const byPass = (results) => [...Map.groupBy(results, ({ pass }) => pass)];

/** @type {(values: number[]) => number | undefined} */
function medianOf(values) {
  const sorted = values.toSorted((a, b) => a - b);
  const [lower, upper] = [sorted[(sorted.length - 1) >> 1], sorted[sorted.length >> 1]];
  return lower === undefined || upper === undefined ? undefined : (lower + upper) / 2;
}

/** @type {(results: readonly Result[]) => string} Counts only the loads that every server has survived. */
function summarizePuts(results) {
  const servers = serversOf(results);
  const rows = byPass(results).flatMap(([pass, own]) =>
    [1, 3].flatMap((members) => {
      const measured = servers.map((server) =>
        [...latestOf(own, server).values()].filter(
          ({ load, kills, probes }) => load.members === members && kills.length === 0 && 'put' in probes,
        ),
      );
      const common = measured.map((each) =>
        each.filter(({ load }) => measured.every((other) => other.some((result) => result.load.seed === load.seed))),
      );
      const medians = common.map((each) => medianOf(each.map(({ probes }) => probes.put?.p99Ms ?? 0)));
      const count = common[0]?.length ?? 0;
      if (count === 0) return [];
      const theirs = medians[servers.indexOf(reference)];
      const ours = medians[servers.indexOf('quorate')];
      const aim =
        ours === undefined || theirs === undefined ? '-' : ours <= putRatioMax[pass] * theirs ? 'met' : 'MISSED';
      return [[pass, `${members}`, `${count}`, ...medians.map(short), aim]];
    }),
  );
  return `==== the put's p99 in the median load, in ms\n\n${table([['cluster', 'members', 'loads', ...servers, 'aim'], ...rows], 1)}`;
}

/** @type {(results: readonly Result[], rowsShown: number) => string} */
function summarizePass(results, rowsShown) {
  const judged = serversOf(results).filter((server) => server !== reference);
  const ownViolations = [...latestOf(results, reference)].flatMap(([seed, { violations }]) =>
    violations.map((text) => `${reference}, seed ${seed}: ${text}`),
  );
  return [...judged.map((server) => summarizeServer(results, server, rowsShown)), ...ownViolations].join('\n\n');
}

/** @type {(results: readonly Result[], server: string, rowsShown: number) => string} */
function summarizeServer(results, server, rowsShown) {
  const { loads, broken, incomparable, slow, rows } = compare(results, server);
  const servers = serversOf(results);
  const worst = rows.filter(({ ratio }) => ratio > 1).slice(0, rowsShown);
  const cells = worst.map(({ seed, name, figure, ratio }) => {
    const all = servers.map((each) => latestOf(results, each).get(seed));
    const figures = all.map((result) => result && metersOf(result)[name]?.[figure === 'done' ? 'done' : 'p99Ms']);
    const kinds = latestOf(results, server)
      .get(seed)
      ?.load.activities.map(({ kind }) => kind);
    return [`${seed}`, `${kinds?.join(' + ')}`, `${name}, ${figure}`, ...figures.map(short), short(ratio)];
  });
  const farWorse = [...new Set(rows.filter(({ ratio }) => ratio > ratioMax).map(({ seed }) => seed))];
  const fast = loads - slow.length;
  /** @type {(isMet: boolean, text: string, seeds?: number[]) => string} */
  const line = (isMet, text, seeds = []) =>
    `${isMet ? 'met   ' : 'MISSED'}  ${text}${seeds.length > 0 ? ` (not in seeds ${seeds.join(',')})` : ''}`;
  return [
    `== ${server}, compared with ${reference} in ${loads} loads`,
    ...(cells.length > 0 ? [table([['seed', 'load', 'worst rows', ...servers, 'times worse'], ...cells], 3)] : []),
    line(broken.length === 0, 'rule: correct events, and no election, lost lease or kill that etcd does not have'),
    ...broken.map((text) => `          ${text}`),
    line(
      fast >= fastShareMin * loads,
      `aim: each probe's p99 is at most etcd's or under ${fastMs} ms, in ${fast} of ${loads} loads`,
      slow,
    ),
    line(farWorse.length === 0, `aim: no probe or activity is over ${ratioMax} times worse than on etcd`, farWorse),
    ...(incomparable.length > 0 ? [`etcd was killed or not measured in seeds ${incomparable.join(',')}`] : []),
  ].join('\n');
}

/** @type {(results: readonly Result[]) => string} Shows the results of one load side by side. */
export function detail(results) {
  const names = [...new Set(results.flatMap((result) => Object.keys(metersOf(result))))];
  /** @type {(name: string, result: Result) => string} */
  const cell = (name, result) => {
    const figures = metersOf(result)[name];
    if (figures === undefined) return '-';
    const progress = name in result.activities ? `${short(figures.done)} of ${short(figures.offered)}, ` : '';
    return `${progress}${short(figures.p99Ms)} / ${short(figures.maxMs)}`;
  };
  const notes = results.flatMap((result) => {
    const failing = Object.entries(metersOf(result)).filter(([, { errors }]) => errors > 0);
    const errors = failing.map(([name, figures]) => `${name}: ${figures.errors} errors, such as: ${figures.error}`);
    const all = [...Object.values(incidentsOf(result)), ...result.violations, ...errors];
    return all.map((text) => `  ! ${result.server}, ${result.pass}: ${text}`);
  });
  const rows = [
    ['  done, p99 / max ms', ...results.map(({ server, pass }) => `${server}, ${pass}`)],
    ...names.map((name) => [`  ${name}`, ...results.map((result) => cell(name, result))]),
    ['  peak MiB', ...results.map(({ peakMiB }) => short(peakMiB))],
    ["  generator's cores", ...results.map(({ generatorCores }) => generatorCores.toFixed(2))],
    ['  seconds in all', ...results.map(({ wallSeconds }) => short(wallSeconds))],
  ];
  return [table(rows, 1), ...notes].join('\n');
}

/** @type {(value: number | undefined) => string} */
export const short = (value) =>
  value === undefined ? '-' : String(value >= 10 ? Math.round(value) : Number(value.toFixed(1)));

/** @type {(rows: string[][], textColumns: number) => string} The other columns are aligned to the right. */
export function table(rows, textColumns) {
  /** @type {(text: string, column: number) => string} */
  const pad = (text, column) =>
    text[column < textColumns ? 'padEnd' : 'padStart'](Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  return rows.map((row) => row.map(pad).join('   ')).join('\n');
}
