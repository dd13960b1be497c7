// @ts-check
/**
 * Judges a cell by outcomes. A harm counts against a cluster if etcd's cluster did not suffer it too. A broken promise
 * counts whatever etcd does.
 */
import {
  clustersOf,
  everyone,
  expiryMs,
  failover,
  lockSeconds,
  lockWaitMs,
  othersOf,
  recoveredAtMs,
  requests,
  select,
  settledMs,
  succeeded,
  wasPrompt,
} from './recording.js';

/** @import { Cell } from './faults.js' */
/** @import { Event, Recording } from './recording.js' */

/** An election may take two rounds, and two clusters draw their timeouts apart. */
const electionsMs = (/** @type {Cell} */ { fault }) => 3 * (fault.electionMs ?? 1000);
/** A new leader restarts the TTL and adds an election timeout. */
const lateLockMs = (/** @type {Cell} */ cell) => 2 * lockSeconds * 1000 + 1000 + electionsMs(cell);
/** What the user with all endpoints sends in one election timeout. Two elections can differ by that much. */
const failuresByChance = 30;

/**
 * Returns what fails the cell.
 *
 * @param {Cell} cell
 * @param {Record<string, Recording>} recordings
 * @returns {string[]}
 */
export function problemsOf(cell, recordings) {
  const { etcd } = recordings;
  if (etcd === undefined) return ['etcd: no recording'];
  return Object.entries(clustersOf(cell.role)).flatMap(([name, programs]) => {
    const recording = recordings[name];
    if (recording === undefined) return [`${name}: no recording`];
    if (!everyone.every((member) => servedBefore(recording, member)))
      return [`${name}: did not serve before the fault`];
    if (name === 'etcd') return [];
    if (cell.fault.isBenchmark) return lastingHarmsOf(recording).map((text) => `${name}: ${text}`);
    // What a fault does to a Go member itself is not up to us.
    const withVictim = programs[0] === 'quorate';
    const isChance = cell.fault.isSilent === true && programs[1] === 'etcd';
    // A Go leader drops the proposals that reach it during its hand-over, whichever program has sent them.
    const excused = [...harmsOf(cell, etcd), ...named({ 'leases lost': isChance, 'requests failed': !withVictim })];
    const worse = harmsOf(cell, recording, withVictim).filter((harm) => !excused.includes(harm));
    const more = excessOf(cell, recording, etcd, withVictim);
    const broken = [...lossesOf(recording), ...(name === 'quorate' ? brokenPromisesOf(cell, recording) : [])];
    return [...new Set([...worse, ...more, ...broken])].map((text) => `${name}: ${text}`);
  });
}

/**
 * Returns what both clusters may suffer, but this one has suffered more of.
 *
 * @param {Cell} cell
 * @param {Recording} recording
 * @param {Recording} etcd
 * @param {boolean} withVictim
 */
function excessOf(cell, recording, etcd, withVictim) {
  const [own, theirs] = [failoverOf(recording), failoverOf(etcd)];
  return named({
    'expiry late': expiryMs(recording) > expiryMs(etcd) + electionsMs(cell),
    // Once a leader is gone, a second election is a matter of chance.
    'more leader changes': recording.leaderChanges > 2 * etcd.leaderChanges,
    'failover: more requests failed': withVictim && own.failed > theirs.failed + failuresByChance,
    'failover: more watches silent': withVictim && own.silent > theirs.silent,
    // While some requests hang, it is chance whether those of a waiter do.
    'failover: lock not passed on': withVictim && own.locksHeldUp > 0 && theirs.isWell,
  });
}

/**
 * Returns what the user with all endpoints has seen.
 *
 * @param {Recording} recording
 */
export function failoverOf(recording) {
  const late = settled(recording);
  const during = recording.events.filter(({ atMs }) => atMs < recording.endedMs);
  const silent = everyone.filter((i) => !serves(late, `watch${i}`, failover)).length;
  const locksHeldUp = everyone.filter((i) => !serves(during, `lock${i}`, failover)).length;
  const isFailing = requests.some((kind) => !select(late, kind, [failover]).every(wasPrompt));
  const isWell = silent + locksHeldUp === 0 && !isFailing;
  return { failed: failuresOf(recording, [failover]).length, silent, locksHeldUp, isWell };
}

/**
 * Returns the bad outcomes, in words that are the same for every cluster.
 *
 * @param {Cell} cell
 * @param {Recording} recording
 * @returns {string[]}
 */
export function harmsOf(cell, recording, withVictim = true) {
  const { fault } = cell;
  const others = othersOf(cell);
  return [
    ...harmsOn(recording, others),
    ...(withVictim && !others.includes(0) ? harmsOn(recording, [0]).map((harm) => `victim: ${harm}`) : []),
    ...named({
      'lock late': lockWaitMs(recording, others) > lateLockMs(cell),
      'requests failed': fault.isPlanned === true && failuresOf(recording, others).length > 0,
      'no recovery': !hasRecovered(recording),
    }),
  ];
}

/**
 * @param {Recording} recording
 * @param {number[]} members
 */
function harmsOn(recording, members) {
  const late = settled(recording);
  const stopped = requests.filter((kind) => members.some((member) => !serves(late, kind, member)));
  return [
    ...stopped.map((kind) => `no ${kind}`),
    ...named({
      'leases lost': select(recording.events, 'leaseLost', members).length > 0,
      exits: select(recording.events, 'exit', members).length > 0,
      '/livez fails': members.some((member) => !serves(late, 'livez', member)),
      '/readyz wrong': members.some((member) => isReadinessWrong(late, member)),
    }),
  ];
}

/**
 * Returns what must not happen however slow a member is.
 *
 * @param {Recording} recording
 */
function lastingHarmsOf(recording) {
  return [
    ...lossesOf(recording),
    ...named({
      exits: select(recording.events, 'exit', everyone).length > 0,
      'no recovery': !hasRecovered(recording),
      'doctor was wrong after the fault': recording.doctorAfter?.isBroken === hasRecovered(recording),
    }),
  ];
}

/** @param {Recording} recording */
function lossesOf(recording) {
  const { events, holdersDiedMs } = recording;
  const audited = select(events, 'audit', everyone).filter(succeeded);
  return [
    ...select(events, 'violation', [...everyone, failover]).map(({ member, error }) => `m${member + 1}: ${error}`),
    ...named({
      'a lock had two holders': select(events, 'lock', everyone).some(({ atMs }) => atMs < holdersDiedMs),
      'the data could not be audited': hasRecovered(recording) && audited.length < everyone.length,
    }),
  ];
}

/**
 * @param {Cell} cell
 * @param {Recording} recording
 */
function brokenPromisesOf(cell, recording) {
  const never = /\/readyz wrong|requests failed|no recovery/;
  return [...harmsOf(cell, recording).filter((harm) => never.test(harm)), ...doctorsMistakesOf(recording)];
}

/**
 * A member that is slow but serves may be called either broken or well.
 *
 * @param {Recording} recording
 */
function doctorsMistakesOf(recording) {
  const { doctorDuring, doctorAfter } = recording;
  if (doctorDuring === undefined || doctorAfter === undefined) return ['doctor did not run'];
  const late = settled(recording);
  const isFine = everyone.every((member) => isFlawless(late, member) && serves(late, 'readyz', member));
  return named({
    'doctor missed the fault': !doctorDuring.isBroken && everyone.some((member) => isDown(late, member)),
    'doctor raised a false alarm': doctorDuring.isBroken && isFine,
    'doctor was wrong after the fault': doctorAfter.isBroken === hasRecovered(recording),
  });
}

/**
 * @param {Recording} recording
 * @param {number[]} members
 */
export function failuresOf({ events, beganMs, stoppedMs }, members) {
  const failed = events.filter((event) => !succeeded(event) && event.atMs > beganMs && event.atMs < stoppedMs);
  return requests.flatMap((kind) => select(failed, kind, members));
}

/**
 * Only a probe that is wrong throughout counts, because a member may change between a request and a probe.
 *
 * @param {Event[]} events
 * @param {number} member
 */
function isReadinessWrong(events, member) {
  const probes = select(events, 'readyz', [member]);
  if (probes.length === 0) return false;
  if (probes.every(succeeded)) return isDown(events, member);
  return probes.every(({ error }) => error?.startsWith('status')) && isFlawless(events, member);
}

/** @type {(recording: Recording) => Event[]} */
const settled = ({ events, endedMs, settledMs: spanMs = settledMs }) =>
  events.filter(({ atMs }) => atMs >= endedMs - spanMs && atMs < endedMs);

/** @type {(events: Event[], kind: string, member: number) => boolean} */
const serves = (events, kind, member) => select(events, kind, [member]).some(succeeded);

/** @type {(events: Event[], member: number) => boolean} */
const isDown = (events, member) => requests.some((kind) => !serves(events, kind, member));

/** @type {(events: Event[], member: number) => boolean} */
const isFlawless = (events, member) =>
  !isDown(events, member) && requests.every((kind) => select(events, kind, [member]).every(wasPrompt));

/** @type {(recording: Recording, member: number) => boolean} */
function servedBefore({ events, beganMs }, member) {
  const before = events.filter(({ atMs }) => atMs < beganMs);
  return !isDown(before, member);
}

/** @type {(recording: Recording) => boolean} */
const hasRecovered = (recording) =>
  recoveredAtMs(recording.events, recording.endedMs) !== undefined && lockWaitMs(recording, everyone) < Infinity;

/** @type {(conditions: Record<string, boolean>) => string[]} */
const named = (conditions) => Object.keys(conditions).filter((name) => conditions[name]);
