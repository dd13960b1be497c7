// @ts-check
/** The matrix in words: each cell for the terminal, and all of them as the manual's tables. */
import { ok } from 'node:assert/strict';
import { everyone, othersOf, requests, select, timesOf } from './recording.js';
import { doctorsMistakesOf, failoverOf, failuresOf, harmsOf, problemsOf } from './verdict.js';

/** @import { Cell } from './faults.js' */
/** @import { Recording } from './recording.js' */

const slowRatio = 1.5;
/** Users send a request every 100 ms and probes come every 500 ms, so a ratio of shorter times says nothing. */
const resolutionMs = 600;

/** @param {number} ms */
const seconds = (ms) => (ms === Infinity ? 'never' : (ms / 1000).toFixed(1));

/** @type {(ms: number, etcdMs: number) => boolean} */
const isSlow = (ms, etcdMs) => ms > resolutionMs && ms > slowRatio * etcdMs;

/**
 * @param {Cell} cell
 * @param {Record<string, Recording>} recordings
 * @returns {string[]}
 */
export function linesOf(cell, recordings) {
  const others = othersOf(cell);
  ok(recordings.etcd);
  const etcd = timesOf(recordings.etcd, others);
  return Object.entries(recordings).map(([name, recording]) => {
    const times = Object.entries(timesOf(recording, others)).map(
      ([kind, ms]) => `${kind} ${seconds(ms).padStart(4)}${isSlow(ms, etcd[kind] ?? 0) ? '*' : ' '}`,
    );
    const counts = [
      `failed ${failuresOf(recording, others).length}`,
      `leases lost ${leasesLost(cell, recording).join('+')}`,
      `leaders ${recording.leaderChanges}`,
      `failover ${failoverText(recording)}`,
    ].join(', ');
    return `${name.padEnd(18)} ${times.join(' ')} ${counts}; ${summaryOf(harmsOf(cell, recording))}`;
  });
}

/** The manual's tables by name, each with its columns after the fault and the victim. */
const columns = {
  outcomes: ['verdict', 'Quorate', 'etcd'],
  outages: requests,
  recovery: ['lock', 'expiry', 'recovery', 'leader changes'],
  losses: ['leases lost on other members', 'leases lost on the victim', 'failed requests', 'stalled watches'],
  mixed: ['Quorate leads', 'etcd leads'],
};

/**
 * Replaces what stands between comments such as `<!-- table: outages -->` and `<!-- end -->`.
 *
 * @param {string} page
 * @param {{ cell: Cell, recordings: Record<string, Recording> }[]} results
 */
export function withTables(page, results) {
  const rows = results.map(({ cell, recordings }) => rowOf(cell, recordings));
  return Object.entries(columns).reduce((text, [name, figures]) => {
    const head = ['fault', 'victim', ...figures];
    const measured = rows.filter((row) => figures.some((column) => row[column]));
    const lines = [head, head.map(() => '---'), ...measured.map((row) => head.map((column) => row[column] ?? ''))];
    const place = new RegExp(`(?<=<!-- table: ${name} -->).*?(?=<!-- end -->)`, 's');
    ok(place.test(text), `the page has no table named ${name}`);
    return text.replace(place, `\n\n${lines.map((line) => `| ${line.join(' | ')} |\n`).join('')}\n`);
  }, page);
}

/**
 * @param {Cell} cell
 * @param {Record<string, Recording>} recordings
 * @returns {Record<string, string | undefined>} The text of each column.
 */
function rowOf(cell, recordings) {
  const { etcd, quorate, ...mixed } = recordings;
  ok(etcd && quorate);
  const others = othersOf(cell);
  const theirs = timesOf(etcd, others);
  /** @type {(ms?: number, etcdMs?: number) => string} */
  const marked = (ms = 0, etcdMs = 0) => (isSlow(ms, etcdMs) ? `**${seconds(ms)}**` : seconds(ms));
  const times = Object.entries(timesOf(quorate, others)).map(([kind, ms]) => [
    kind,
    `${marked(ms, theirs[kind])} / ${seconds(theirs[kind] ?? 0)}`,
  ]);
  /** @param {(recording: Recording) => number | undefined} count */
  const pair = (count) => (count(quorate) === undefined ? '' : `${count(quorate)} / ${count(etcd)}`);
  const [quorateLeads, etcdLeads] = Object.values(mixed).map((each) =>
    marked(timesOf(each, others).write, theirs.write),
  );
  return {
    fault: cell.fault.title,
    victim: cell.role,
    verdict: problemsOf(cell, recordings).length > 0 ? '**fails**' : cell.fault.isBenchmark ? 'benchmark' : 'passes',
    Quorate: summaryOf([...harmsOf(cell, quorate), ...doctorsMistakesOf(quorate)]),
    etcd: summaryOf(harmsOf(cell, etcd)),
    ...Object.fromEntries(times),
    'leader changes': cell.role === 'all' ? '' : pair((each) => each.leaderChanges),
    'leases lost on other members': pair((each) => leasesLost(cell, each)[0]),
    'leases lost on the victim': pair((each) => leasesLost(cell, each)[1]),
    'failed requests': pair((each) => failoverOf(each).failed),
    'stalled watches': pair((each) => failoverOf(each).silent),
    'Quorate leads': quorateLeads,
    'etcd leads': etcdLeads,
  };
}

/**
 * Failed requests, plus silent watches.
 *
 * @param {Recording} recording
 */
function failoverText(recording) {
  const { failed, silent } = failoverOf(recording);
  return `${failed}+${silent}`;
}

/**
 * Through the other members, and through the victim.
 *
 * @param {Cell} cell
 * @param {Recording} recording
 */
function leasesLost(cell, { events }) {
  const groups = othersOf(cell).includes(0) ? [everyone] : [othersOf(cell), [0]];
  return groups.map((members) => select(events, 'leaseLost', members).length);
}

/**
 * Leaves out what has a column of its own, and what follows from a victim that serves nothing.
 *
 * @param {string[]} harms
 */
function summaryOf(harms) {
  const prefix = 'victim: ';
  const shown = harms.filter((harm) => !harm.endsWith('leases lost'));
  const own = shown.filter((harm) => harm.startsWith(prefix)).map((harm) => harm.slice(prefix.length));
  const isDown = requests.every((kind) => own.includes(`no ${kind}`));
  const victim = isDown ? ['down', ...own.filter((harm) => !/^no |livez/.test(harm))] : own;
  const parts = shown.filter((harm) => !harm.startsWith(prefix));
  return [...parts, ...(victim.length > 0 ? [prefix + victim.join(', ')] : [])].join(', ') || 'ok';
}
