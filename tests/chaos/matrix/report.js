// @ts-check
/** A cell's figures and outcomes, as lines for the terminal. */
import { ok } from 'node:assert/strict';
import { everyone, othersOf, requests, select, timesOf } from './recording.js';
import { failoverOf, failuresOf, harmsOf } from './verdict.js';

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
