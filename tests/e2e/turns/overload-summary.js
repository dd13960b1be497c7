// @ts-check
/** Judges the results of overloads. Unlike in other mixed loads, etcd's incidents excuse none. */
import { short, table } from './summary.js';

/** @import { Overload } from './overload-draw.js' */
/** @import { Survival } from './overload-measure.js' */

/** @typedef {Survival & { load: Overload, server: string, wallSeconds: number }} Result */

const kinds = /** @type {const} */ ([
  'killed',
  'over the limit',
  'election',
  'lost lease',
  'wrong event',
  'never ended',
  'slow reader cut off',
  'refused for memory',
  'not measured',
]);

/** @type {(result: Result) => Partial<Record<(typeof kinds)[number], string>>} */
export function incidentsOf({ load, kills, peak, elections, isLeaseLost, violations, crowds, probes, failure }) {
  if (kills.length > 0) return { killed: kills.join(', ') };
  // etcd's proxy ignores progress requests.
  const awaited = Object.entries(probes).filter(([name]) => load.proxy === undefined || name !== 'progress');
  const unended = [...crowds, ...awaited.map(([, figures]) => figures)].reduce((sum, each) => sum + each.unended, 0);
  const cutOff = crowds
    .filter((_, i) => load.crowds[i]?.stall === 'slow' && !load.crowds[i]?.isJson)
    .flatMap(({ reasons }) => Object.keys(reasons))
    .filter((reason) => /^the (connection was closed|stream was reset)/.test(reason));
  const refusals = [
    ...crowds.flatMap(({ reasons }) => Object.keys(reasons)),
    ...Object.values(probes).map(({ error }) => error ?? ''),
  ].filter((reason) => /memory|REFUSED_STREAM/.test(reason));
  return {
    ...(!load.isUnlimited &&
      peak.totalMiB > load.memoryMiB && { 'over the limit': `${peak.totalMiB} MiB with the sockets` }),
    ...(elections > 0 && { election: `${elections}` }),
    ...(isLeaseLost && { 'lost lease': "the probes'" }),
    ...(violations.length > 0 && { 'wrong event': violations.join('; ') }),
    ...(unended > 0 && { 'never ended': `${unended} calls` }),
    ...(cutOff.length > 0 && { 'slow reader cut off': cutOff.join('; ') }),
    ...(load.isUnlimited && refusals.length > 0 && { 'refused for memory': refusals.join('; ') }),
    ...(failure !== undefined && { 'not measured': failure }),
  };
}

/** @type {(result: Result) => string} */
export function detail(result) {
  const { load, server, peak, crowds, probes, wallSeconds } = result;
  const incidents = Object.entries(incidentsOf(result)).map(([kind, text]) => `${kind.toUpperCase()} (${text})`);
  const memory = `peak ${peak.totalMiB} MiB, sockets ${peak.socketMiB} MiB`;
  const tallies = crowds.map(({ done, offered, maxMs, unended, rejected, reasons }, i) => {
    const errors = Object.entries(reasons).sort(([, a], [, b]) => b - a);
    const notes = [
      ...(unended > 0 ? [`${unended} never ended`] : []),
      ...(rejected > 0 ? [`${rejected} not admitted`] : []),
      ...errors.slice(0, 3).map(([reason, count]) => `${count} x "${reason}"`),
    ];
    return [`${load.crowds[i]?.kind}: ${done} of ${offered}, max ${short(maxMs)} ms`, ...notes].join(', ');
  });
  const latencies = Object.entries(probes).map(
    ([name, { maxMs, errors, error }]) => `${name} ${short(maxMs)}${errors > 0 ? ` (${errors} x "${error}")` : ''}`,
  );
  return [
    `  > ${server}: ${incidents.join(', ') || 'ok'}, ${memory}, ${short(wallSeconds)} s`,
    ...tallies,
    ...(latencies.length > 0 ? [`probes' max ms: ${latencies.join(', ')}`] : []),
  ].join('\n      ');
}

/** @type {(results: readonly Result[]) => Result[]} A repeated run replaces the earlier one. */
export const latestOf = (results) => [
  ...new Map(results.map((result) => [`${result.load.name} ${result.server}`, result])).values(),
];

/** @type {(results: readonly Result[]) => string} */
export function summarize(results) {
  const servers = [...new Set(results.map(({ server }) => server))];
  const columns = servers.map((name) => results.filter(({ server }) => server === name));
  /** @type {(own: Result[], kind: (typeof kinds)[number]) => string[]} */
  const namesWith = (own, kind) => own.filter((result) => kind in incidentsOf(result)).map(({ load }) => load.name);
  /** @type {(own: Result[]) => string} */
  const peakShare = (own) =>
    short(Math.max(0, ...own.map(({ peak, load }) => (load.isUnlimited ? 0 : (100 * peak.totalMiB) / load.memoryMiB))));
  const rows = [
    ['', ...servers],
    ['loads', ...columns.map((own) => `${own.length}`)],
    ...kinds.map((kind) => [kind, ...columns.map((own) => `${namesWith(own, kind).length}`)]),
    ['peak, % of the limit', ...columns.map(peakShare)],
  ];
  const lists = columns.flatMap((own, i) =>
    kinds.flatMap((kind) =>
      namesWith(own, kind).length > 0 ? [`${servers[i]}, ${kind}: ${namesWith(own, kind)}`] : [],
    ),
  );
  return [table(rows, 1), ...lists].join('\n');
}
