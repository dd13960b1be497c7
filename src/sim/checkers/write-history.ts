/**
 * Checks that whatever a member's write history states is true:
 *
 *     author    is the user in the entry that created the revision; a revocation has none
 *     time      the first member applied the revision between the two bounds, by a clock that this member has had
 *     clock     another member's clock has agreed with that clock, unless there was none to compare it with
 *     order     no time is earlier than that of an older revision, by more than a step of the clock
 *     search    the revision found for a time was current then, to within two seconds
 */
import type { MemberId } from '../../base/ids.js';
import { finish } from '../../base/tasks/work.js';
import { preciseMsMax } from '../../base/write-times.js';
import type { InternalRaftRequest } from '../../gen/etcdserverpb/raft_internal_pb.js';
import { type Author, leaseEnded, type TimeBounds } from '../../member/history/run-codecs.js';
import { searchTime } from '../../member/history/time-search.js';
import { clockStepMsMax } from '../../member/time/clock-reading.js';
import { clockDifferenceMsMax, roundTripMsMax } from '../../member/time/peer-clocks.js';
import { type SimHost, startedWallMs } from '../machine/host.js';
import { assert, assertEq } from './checker.js';

/** How far two members' monotonic clocks drift apart, which ages a comparison. */
const driftMax = 0.06;

interface Truth {
  readonly author: Author;
  readonly appliedMs: number;
}

export class WriteHistoryChecks {
  /** How many precise times were checked. */
  count = 0;
  readonly #truths = new Map<number, Truth>();
  /** By member: every offset from the true time that its clock has had, and whether it could be compared. */
  readonly #offsets = new Map<MemberId, Map<number, boolean>>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Called when the first member has applied an entry, with the revision after it. */
  onCommit(revision: number, request: InternalRaftRequest | undefined): void {
    if (this.#truths.has(revision)) return;
    const author = request?.leaseRevoke === undefined ? (request?.header?.username ?? '') : leaseEnded;
    this.#truths.set(revision, { author, appliedMs: this.#nowMs() });
  }

  /** Called after each step of a member. */
  noteClock({ id, wallOffsetMs, assembled: { members, peers } }: SimHost): void {
    const offsets = this.#offsets.get(id) ?? new Map<number, boolean>();
    this.#offsets.set(id, offsets);
    // All clocks begin with the true time.
    if (wallOffsetMs === 0 || offsets.get(wallOffsetMs) === false) return void offsets.set(wallOffsetMs, false);
    const others = members.list().filter((member) => member.id !== id && !member.isLearner);
    offsets.set(wallOffsetMs, others.length > 0 && others.every((other) => peers.supports(other.id, 'pressure')));
  }

  check(host: SimHost): void {
    this.noteClock(host);
    const { history, store } = host.assembled;
    const stored = { oldest: Math.max(1, store.compactedRevision), latest: history.revision };
    // One revision more shows records that are ahead of the store.
    const revisions = Array.from({ length: stored.latest - stored.oldest + 2 }, (_, at) => stored.oldest + at);
    const [authors, times] = [finish(history.authorsOf(revisions)), finish(history.times.valuesOf(revisions))];
    let previousMs = 0;
    revisions.forEach((revision, at) => {
      const [author, time, truth] = [authors[at], times[at], this.#truths.get(revision)];
      const subject = `write history of member ${host.id.toString(16)}: revision ${revision}`;
      if (author !== undefined) assertEq(`${subject} has the author`, String(author), String(truth?.author));
      if (time === undefined) return;
      this.#checkTime(subject, host.id, time, truth);
      assert(time.notAfterMs + clockStepMsMax >= previousMs, () => `${subject} is older than the one before it`);
      previousMs = time.notAfterMs;
    });
    for (const secondsAgo of [0, 1, 3, 10]) this.#checkSearch(host, this.#nowMs() - 1000 * secondsAgo, stored);
  }

  #checkTime(subject: string, id: MemberId, { notBeforeMs, notAfterMs }: TimeBounds, truth: Truth | undefined): void {
    const trueMs = startedWallMs + (truth?.appliedMs ?? Number.NaN);
    const fitting = [...(this.#offsets.get(id) ?? [])].filter(
      ([offsetMs]) =>
        notBeforeMs - clockStepMsMax <= trueMs + offsetMs && trueMs + offsetMs <= notAfterMs + clockStepMsMax,
    );
    assert(
      fitting.length > 0,
      () => `${subject} has the time ${notBeforeMs} to ${notAfterMs}, but was written at ${trueMs}`,
    );
    assert(
      fitting.some(([offsetMs, isComparable]) => !isComparable || this.#isShared(id, offsetMs)),
      () => `${subject} has a time by a clock that is off by ${fitting[0]?.[0]} ms`,
    );
    if (notAfterMs - notBeforeMs <= preciseMsMax) this.count++;
  }

  #isShared(id: MemberId, offsetMs: number): boolean {
    const toleranceMs = clockDifferenceMsMax + roundTripMsMax + clockStepMsMax + driftMax * this.#nowMs();
    const others = [...this.#offsets].flatMap(([other, offsets]) => (other === id ? [] : [...offsets.keys()]));
    return others.some((otherMs) => Math.abs(otherMs - offsetMs) <= toleranceMs);
  }

  #checkSearch(host: SimHost, atMs: number, stored: Parameters<typeof searchTime>[2]): void {
    const { revision, certainty } = finish(searchTime(host.assembled.history.times, startedWallMs + atMs, stored));
    if (certainty !== 'certain') return;
    const offsets = [...(this.#offsets.get(host.id)?.keys() ?? [])];
    const [fromMs = Number.NaN, toMs = Number.NaN] = [revision, revision + 1].map(
      (each) => this.#truths.get(each)?.appliedMs,
    );
    assert(
      fromMs + Math.min(...offsets) <= atMs + clockStepMsMax &&
        toMs + Math.max(...offsets) >= atMs - preciseMsMax - clockStepMsMax,
      () => `write history of member ${host.id.toString(16)}: revision ${revision} was not current at ${atMs}`,
    );
  }
}
