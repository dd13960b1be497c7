// @ts-check
/** A busy machine can cause an election at any time, and the calls in flight then fail. */
import { setTimeout as sleep } from 'node:timers/promises';

const retryTimeoutMs = 60_000;

/** Errors of a leader change, for requests in flight and for new ones until the next leader is known. */
export const leaderless = new Set([
  'etcdserver: leader changed',
  'etcdserver: no leader',
  'etcdserver: request timed out',
  'etcdserver: request timed out, possibly due to previous leader failure',
  'etcdserver: request timed out, possibly due to connection lost',
  'raft proposal dropped',
]);

/**
 * Repeats a call while it fails because the leader changes. A write may therefore be applied more than once.
 *
 * @template T
 * @param {() => Promise<T>} call
 */
export async function despiteElections(call) {
  for (const deadlineMs = performance.now() + retryTimeoutMs; ; await sleep(20)) {
    try {
      return await call();
    } catch (error) {
      if (!leaderless.has(/** @type {Error} */ (error).message) || performance.now() > deadlineMs) throw error;
    }
  }
}
