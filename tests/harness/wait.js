// @ts-check
import { setTimeout as sleep } from 'node:timers/promises';

const pollMs = 10;
/** This only ends a test that hangs. It is long enough that a busy machine does not change a verdict. */
const defaultTimeoutMs = 180_000;

/**
 * Repeats `ask` until it returns something other than `undefined` or `false`, and returns that.
 *
 * @template T
 * @param {string | (() => string)} what Completes "timed out waiting for ...". A function can describe the last state.
 * @param {() => T | undefined | false | Promise<T | undefined | false>} ask
 * @returns {Promise<T>}
 */
export async function waitFor(what, ask, timeoutMs = defaultTimeoutMs) {
  for (const deadlineMs = performance.now() + timeoutMs; ; await sleep(pollMs)) {
    const answer = await ask();
    if (answer !== undefined && answer !== false) return answer;
    if (performance.now() > deadlineMs)
      throw new Error(`timed out waiting for ${typeof what === 'string' ? what : what()} (${timeoutMs / 1000} s)`);
  }
}
