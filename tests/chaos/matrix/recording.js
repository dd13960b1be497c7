// @ts-check
/** What was seen of one cluster under one fault, and the figures that follow from it. */

/**
 * @typedef {object} Event
 * @property {string} kind One of `requests`, or readyz, livez, lock, expiry, leaseLost, exit, audit or violation. The
 * watches and locks of the user with all endpoints are numbered, as in `watch0`.
 * @property {number} member
 * @property {number} atMs When it ended.
 * @property {number} tookMs
 * @property {string} [error]
 *
 * @typedef {{ isBroken: boolean, text: string }} Diagnosis
 *
 * @typedef {object} Recording
 * @property {number} beganMs The beginning of the fault.
 * @property {number} holdersDiedMs
 * @property {number} endedMs The end of the fault.
 * @property {number | undefined} [settledMs] Replaces the default of that name.
 * @property {number} stoppedMs The end of the load.
 * @property {number} leaderChanges As the second member saw them. 0 if the fault hits all members.
 * @property {Diagnosis | undefined} doctorDuring Only for a cluster without Go members.
 * @property {Diagnosis | undefined} doctorAfter
 * @property {Event[]} events
 */

export const recordingsFile = 'recordings.json';
export const requests = ['write', 'read', 'watch', 'renewal'];
export const everyone = [0, 1, 2];
/** The `member` in the events of the user with all endpoints. */
export const failover = 3;
export const leaseSeconds = 10;
export const lockSeconds = 3;
export const expirySeconds = 6;
/** In this last part of a fault, elections and etcd's request timeout of 7 s are over. */
export const settledMs = 3000;
const promptMs = 1000;

/**
 * The first member of each cluster is the victim.
 *
 * @param {string} role
 * @returns {Record<string, string[]>}
 */
export function clustersOf(role) {
  const mixed = {
    'quorate-leads-etcd': ['quorate', 'etcd', 'etcd'],
    'etcd-leads-quorate': ['etcd', 'quorate', 'quorate'],
  };
  return { quorate: Array(3).fill('quorate'), etcd: Array(3).fill('etcd'), ...(role === 'leader' && mixed) };
}

/**
 * The members whose clients should hardly notice the fault.
 *
 * @param {import('./faults.js').Cell} cell
 */
export function othersOf({ role, fault }) {
  if (role === 'all' || role === 'learner') return everyone;
  return everyone.slice(1, fault.stopsLast ? -1 : undefined);
}

/** @type {(events: Event[], kind: string, members: number[]) => Event[]} */
export const select = (events, kind, members) =>
  events.filter((event) => event.kind === kind && members.includes(event.member));

/** @type {(event: Event) => boolean} */
export const succeeded = ({ error }) => error === undefined;

/** @type {(event: Event) => boolean} */
export const wasPrompt = (event) => succeeded(event) && event.tookMs < promptMs;

/**
 * Returns when every member had been ready and had served each kind of request promptly, counting from `sinceMs`.
 *
 * @param {Event[]} events
 * @param {number} sinceMs
 */
export function recoveredAtMs(events, sinceMs) {
  const good = events.filter((event) => event.atMs - event.tookMs >= sinceMs && wasPrompt(event));
  const firsts = [...requests, 'readyz'].flatMap((kind) =>
    everyone.map((member) => select(good, kind, [member])[0]?.atMs ?? Infinity),
  );
  return firsts.includes(Infinity) ? undefined : Math.max(...firsts);
}

/**
 * Returns the longest time without a success on any one of the members, during the fault or after it.
 *
 * @param {Recording} recording
 * @param {string} kind
 * @param {number[]} members
 */
function longestGapMs({ events, beganMs, stoppedMs }, kind, members) {
  const good = events.filter((event) => succeeded(event) && event.atMs > beganMs && event.atMs < stoppedMs);
  const gaps = members.flatMap((member) => {
    const times = [...select(good, kind, [member]).map(({ atMs }) => atMs), stoppedMs];
    return times.map((atMs, i) => atMs - (times[i - 1] ?? beganMs));
  });
  return Math.max(...gaps);
}

/**
 * Returns the time from the holders' death until the last of the members' waiters had its lock.
 *
 * @param {Recording} recording
 * @param {number[]} members
 */
export function lockWaitMs({ events, holdersDiedMs }, members) {
  return Math.max(...members.map((member) => select(events, 'lock', [member])[0]?.atMs ?? Infinity)) - holdersDiedMs;
}

/** @type {(recording: Recording) => number} */
export const expiryMs = ({ events, holdersDiedMs }) =>
  (select(events, 'expiry', everyone)[0]?.atMs ?? Infinity) - holdersDiedMs;

/**
 * Returns the times in milliseconds, with `Infinity` for what never happened.
 *
 * @param {Recording} recording
 * @param {number[]} members
 * @returns {Record<string, number>}
 */
export function timesOf(recording, members) {
  return {
    ...Object.fromEntries(requests.map((kind) => [kind, longestGapMs(recording, kind, members)])),
    lock: lockWaitMs(recording, members),
    expiry: expiryMs(recording),
    recovery: (recoveredAtMs(recording.events, recording.endedMs) ?? Infinity) - recording.endedMs,
  };
}
