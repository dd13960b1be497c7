// @ts-check
/** The matrix in words: each cell for the terminal, and all of them as the manual's table. */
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
      `leases lost ${leasesLost(cell, recording)}`,
      `leaders ${recording.leaderChanges}`,
      `failover ${failoverText(recording)}`,
    ].join(', ');
    return `${name.padEnd(18)} ${times.join(' ')} ${counts}; ${summaryOf(harmsOf(cell, recording))}`;
  });
}

/** @param {{ cell: Cell, recordings: Record<string, Recording> }[]} results */
export function tableOf(results) {
  const figures = [...requests, 'lock', 'expiry', 'recovery', 'leases lost', 'new leaders', 'failover', 'mixed'];
  const head = ['fault', 'on', ...figures, 'Quorate', 'etcd'];
  const rows = [head, head.map(() => '---'), ...results.map(({ cell, recordings }) => rowOf(cell, recordings))];
  return rows.map((row) => `| ${row.join(' | ')} |\n`).join('');
}

/**
 * @param {Cell} cell
 * @param {Record<string, Recording>} recordings
 */
function rowOf(cell, recordings) {
  const { etcd, quorate, ...mixed } = recordings;
  ok(etcd && quorate);
  const others = othersOf(cell);
  const theirs = timesOf(etcd, others);
  /** @type {(ms?: number, etcdMs?: number) => string} */
  const marked = (ms = 0, etcdMs = 0) => (isSlow(ms, etcdMs) ? `**${seconds(ms)}**` : seconds(ms));
  const times = Object.entries(timesOf(quorate, others)).map(
    ([kind, ms]) => `${marked(ms, theirs[kind])} / ${seconds(theirs[kind] ?? 0)}`,
  );
  const outcome = summaryOf([...harmsOf(cell, quorate), ...doctorsMistakesOf(quorate)]);
  return [
    cell.fault.title + (problemsOf(cell, recordings).length > 0 ? ' (**fails**)' : ''),
    cell.role,
    ...times,
    `${leasesLost(cell, quorate)} / ${leasesLost(cell, etcd)}`,
    cell.role === 'all' ? '' : `${quorate.leaderChanges} / ${etcd.leaderChanges}`,
    `${failoverText(quorate)} / ${failoverText(etcd)}`,
    Object.values(mixed)
      .map((recording) => marked(timesOf(recording, others).write, theirs.write))
      .join(', '),
    outcome,
    summaryOf(harmsOf(cell, etcd)),
  ];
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
 * Through the other members, plus through the victim.
 *
 * @param {Cell} cell
 * @param {Recording} recording
 */
function leasesLost(cell, { events }) {
  const groups = othersOf(cell).includes(0) ? [everyone] : [othersOf(cell), [0]];
  return groups.map((members) => select(events, 'leaseLost', members).length).join('+');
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
