// @ts-check
/**
 * Records in the timeline when the members had no common leader.
 *
 * Such a time begins with the last poll at which all members agreed, and ends with the next one. Each further term within
 * it is an election of its own, so that members which keep deposing each other do not count as one election.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs } from './timeline.js';

/** @import { LoadedCluster } from './loaded-cluster.js' */
/** @import { Window } from './timeline.js' */

const pauseMs = 100;
const statusTimeoutMs = 500;

/**
 * Polls until `signal` is aborted, and then once more.
 *
 * @param {LoadedCluster} cluster
 * @param {AbortSignal} signal
 */
export async function monitorLeaders(cluster, signal) {
  const { timeline } = cluster;
  /** @type {Window | undefined} */
  let election;
  /** @type {string | undefined} */
  let leader;
  // `electedTerm` is the term that the open election is expected to reach.
  let [term, electedTerm] = [0, 0];
  let [sinceMs, polledMs] = [nowMs(), nowMs()];
  for (let isLast = false; !isLast;) {
    await sleep(pauseMs);
    isLast = signal.aborted;
    const beganMs = nowMs();
    const seen = await poll(cluster);
    if (election !== undefined && seen.term > electedTerm) {
      timeline.close(election);
      [election, sinceMs] = [undefined, polledMs];
    }
    if (election === undefined && (!seen.agree || (term !== 0 && seen.term > term))) {
      electedTerm = Math.max(seen.term, term + 1);
      election = timeline.election(sinceMs, leader);
    } else if (seen.agree && seen.isComplete && seen.term <= term) {
      timeline.close(election);
      [election, sinceMs] = [undefined, beganMs];
    }
    term = Math.max(term, seen.term);
    leader = seen.leader ?? leader;
    polledMs = beganMs;
  }
}

/** @param {LoadedCluster} cluster */
async function poll(cluster) {
  const all = await Promise.all(cluster.present().map((node) => node.status(statusTimeoutMs)));
  const statuses = all.filter((status) => status !== undefined);
  const leaders = new Set(statuses.map(({ leader }) => leader));
  const agree = leaders.size <= 1 && !leaders.has(0n);
  return {
    term: Math.max(0, ...statuses.map(({ raftTerm }) => Number(raftTerm))),
    agree,
    isComplete: statuses.length === all.length,
    leader: agree ? cluster.nodes.find(({ id }) => leaders.has(id))?.name : undefined,
  };
}
