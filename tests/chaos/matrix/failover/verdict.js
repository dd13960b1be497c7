// @ts-check
/** Judges what the clients saw of a member that cannot serve, beside what they saw of a stopped etcd. */
import { timeoutMs } from './clients.js';

/**
 * @typedef {{ beganMs: number, endedMs: number, error?: string | undefined }} Attempt
 * @typedef {{ enteredMs: number, clients: Record<string, readonly Attempt[]> }} Recording
 */

/** After this time in the state, every client and load balancer has had the chance to move. */
export const settleMs = 4000;
/** A full member waits three election timeouts before it exits, and an election may take two more. */
const gapAllowanceMs = 5000;
/** The manual says that this configuration is not enough. It shows that the test can tell the difference. */
const isJudged = (/** @type {string} */ client) => !client.includes('without /readyz');

/**
 * An attempt that succeeds only after a timeout counts as failed.
 *
 * @param {readonly Attempt[]} attempts
 * @param {number} enteredMs
 */
function summaryOf(attempts, enteredMs) {
  const failed = attempts.filter(
    ({ beganMs, endedMs, error }) => error !== undefined || endedMs - beganMs >= timeoutMs,
  );
  const successes = attempts.filter(({ error }) => error === undefined).map(({ endedMs }) => endedMs);
  const times = [attempts[0]?.beganMs ?? 0, ...successes, attempts.at(-1)?.endedMs ?? 0];
  return {
    failed: failed.length,
    late: failed.filter(({ beganMs }) => beganMs >= enteredMs + settleMs),
    gapMs: Math.max(...times.slice(1).map((atMs, i) => atMs - (times[i] ?? atMs))),
  };
}

/**
 * @param {Recording} ours
 * @param {Recording} etcd
 * @param {boolean} [isShared] Both members are in the same state.
 * @returns {{ lines: string[], problems: string[] }}
 */
export function verdictOf(ours, etcd, isShared = false) {
  const [lines, problems] = /** @type {[string[], string[]]} */ ([[], []]);
  for (const [client, attempts] of Object.entries(ours.clients)) {
    const [own, its] = [summaryOf(attempts, ours.enteredMs), summaryOf(etcd.clients[client] ?? [], etcd.enteredMs)];
    const gaps = [own, its].map(({ gapMs }) => (gapMs / 1000).toFixed(1)).join(' / ');
    const counts = `failed ${own.failed} / ${its.failed}, once settled ${own.late.length} / ${its.late.length}`;
    lines.push(`${client.padEnd(30)} ${counts}, longest gap ${gaps} s`);
    if (!isJudged(client)) continue;
    // If a client times out again and again in both clusters, either recording may have room for one more attempt.
    const byChance = isShared && its.late.length > 0 ? 1 : 0;
    if (own.late.length > its.late.length + byChance)
      problems.push(`${client} keeps failing: ${own.late[0]?.error ?? 'timeout'}`);
    if (own.gapMs > its.gapMs + gapAllowanceMs) problems.push(`${client} had no success for too long: ${gaps} s`);
  }
  return { lines, problems };
}
