// @ts-check
/**
 * Records what was done to a cluster and when, so that each error can be checked: would etcd return it in this situation
 * too? Times are milliseconds since 1970, so that they can be compared with those of another process.
 */
import { grpcCode } from '../../../dist/wire/grpc/service.js';
import { leaderless } from '../elections.js';

/**
 * @typedef {object} Window The time span of a condition that explains errors.
 * @property {'absence' | 'handover' | 'election'} kind An absent member is stopping, stopped, or has not caught up.
 * @property {string} member The member that is absent.
 * @property {number} fromMs
 * @property {number} tillMs
 *
 * @typedef {object} Failure
 * @property {string} member
 * @property {string} what
 * @property {number} beganMs
 * @property {number} endedMs
 * @property {number} code
 * @property {string} text
 * @property {string} [excuse] Set if the request itself explains the error, like a read below a compaction.
 */

/** A stall of the machine can cause an election. More than a few mean that the cluster cannot keep a leader. */
export const spontaneousElectionsMax = 2;
/** How long before and after it was noticed an election explains errors. A round of voting takes at most 6 s here. */
const electionReachMs = 10_000;
/** Before a call for a lease, a member waits a second until it has applied what is committed. */
const behind = 'etcdserver: request timed out, waiting for the applied index took too long';

export const nowMs = () => performance.timeOrigin + performance.now();

export class Timeline {
  /** @type {Failure[]} They are explained at the end, when all windows are known. */
  failures = [];
  spontaneousElections = 0;
  /** @type {Window[]} */
  #windows = [];

  /** @param {Window['kind']} kind */
  open(kind, member = '') {
    /** @type {Window} */
    const window = { kind, member, fromMs: nowMs(), tillMs: Number.POSITIVE_INFINITY };
    this.#windows.push(window);
    return window;
  }

  /**
   * @param {Window | undefined} window
   * @param {number} [spreadMs] The time until all members have noticed.
   */
  close(window, spreadMs = 0) {
    if (window !== undefined) window.tillMs = Math.min(window.tillMs, nowMs() + spreadMs);
  }

  /**
   * Opens a window for one round of voting. The election is spontaneous unless leadership was handed over or the leader
   * was absent. An absent follower is no reason, and neither is an earlier election.
   *
   * @param {number} sinceMs It has begun after this time.
   * @param {string | undefined} leader The last known one. If there is none, any absent member may have led.
   */
  election(sinceMs, leader) {
    const window = this.open('election');
    const noticedMs = window.fromMs;
    window.fromMs = Math.max(sinceMs, noticedMs - electionReachMs);
    window.tillMs = noticedMs + electionReachMs;
    const isCaused = this.#during(window.fromMs, noticedMs).some(
      ({ kind, member }) => kind === 'handover' || (kind === 'absence' && member === (leader ?? member)),
    );
    if (!isCaused) this.spontaneousElections++;
    return window;
  }

  /**
   * Returns why etcd would fail this call too, or `undefined`.
   *
   * @param {Failure} failure
   */
  explain({ member, beganMs, endedMs, code, text, excuse }) {
    const windows = this.#during(beganMs, endedMs);
    // An absent member may have been the leader.
    if (excuse || text === behind || (windows.length > 0 && leaderless.has(text))) return text;
    if (!windows.some((window) => window.kind === 'absence' && window.member === member)) return undefined;
    if (text === 'etcdserver: server stopped' || text === 'etcdserver: request canceled') return text;
    if (code === grpcCode.unavailable && !text.startsWith('etcdserver:')) return 'no connection to a stopped member';
    const isUnanswered = code === grpcCode.deadlineExceeded || code === grpcCode.canceled;
    return isUnanswered ? 'no answer from a stopped member' : undefined;
  }

  /** Describes the failures and elections that nothing explains. */
  get problems() {
    const problems = this.failures
      .filter((failure) => this.explain(failure) === undefined)
      .map(({ what, member, beganMs, endedMs, code, text }) => {
        const when = `at ${new Date(endedMs).toISOString()}, after ${Math.round(endedMs - beganMs)} ms`;
        return `${what} on ${member} failed ${when}, with code ${code}: ${text}`;
      });
    if (this.spontaneousElections > spontaneousElectionsMax)
      problems.push(
        `${this.spontaneousElections} spontaneous elections, but at most ${spontaneousElectionsMax} are allowed`,
      );
    return problems;
  }

  /**
   * @param {number} fromMs
   * @param {number} tillMs
   */
  #during(fromMs, tillMs) {
    return this.#windows.filter((window) => tillMs >= window.fromMs && fromMs <= window.tillMs);
  }
}
