/**
 * Reports members that keep being rejected for lack of a proof, in the log and in a metric. Single rejections are normal
 * when a member starts, and are not reported.
 */
import { performance } from 'node:perf_hooks';
import { idToHex, type MemberId } from '../../base/ids.js';
import type { Fields } from '../../base/logger.js';
import type { PeerCount } from '../../base/metrics/counters.js';
import { logUnlessRepeated } from './log-throttle.js';
import type { PeerDeps } from './peer-deps.js';

const lastingMs = 3000;
/** Longer than the time between two attempts of a sender whose URL does not respond. */
const quietMs = 12_000;
/** Strangers can name any number of senders. */
const sendersMax = 64;

const openAdvice =
  '--allow-unproven-peers, which opens its peer port to anyone; see "Members cannot verify each other" in docs/how-to/recovery.md';
const reports = {
  peer: {
    msg: "rejecting a sender on the peer port, because the cluster may have users, and it does not respond at a member's peer URL",
    advice: `if the sender is a member, let this member connect to it at its listed peer URL. If a firewall prevents that, or a majority has moved, or all peers of this member were replaced, restart this member with ${openAdvice}`,
  },
  own: {
    msg: 'a peer rejects this member, because the cluster may have users, and it cannot reach this member at a listed peer URL',
    advice: `let that peer connect to this member at its listed peer URL. If a firewall prevents that, or a majority has moved, or all members that it knows were replaced, restart that peer with ${openAdvice}`,
  },
} as const;

interface Streak {
  readonly sinceMs: number;
  readonly timer: NodeJS.Timeout;
  counters: PeerCount | undefined;
}

export class ProofRejections {
  readonly #streaks = new Map<MemberId, Streak>();

  /** `whose` says whose proofs these are: the peers', which this member rejects, or its own, which the peers reject. */
  constructor(
    private readonly deps: PeerDeps,
    private readonly whose: 'peer' | 'own',
  ) {}

  /** Only a rejection with `counters` shows in the metric. */
  add(id: MemberId, counters: PeerCount | undefined, fields: Fields = {}): void {
    const streak = this.#streaks.get(id) ?? this.#begin(id);
    if (streak === undefined) return;
    streak.timer.refresh();
    if (performance.now() - streak.sinceMs < lastingMs) return;
    streak.counters ??= counters;
    counters?.rejectedProofs.add(this.whose);
    const { msg, advice } = reports[this.whose];
    logUnlessRepeated(this.deps, 'warn', msg, { 'remote-peer-id': idToHex(id), ...fields, 'what-to-do': advice });
  }

  end(id: MemberId): void {
    const streak = this.#streaks.get(id);
    clearTimeout(streak?.timer);
    streak?.counters?.rejectedProofs.delete(this.whose);
    this.#streaks.delete(id);
  }

  stop(): void {
    for (const id of this.#streaks.keys()) this.end(id);
  }

  #begin(id: MemberId): Streak | undefined {
    if (this.#streaks.size >= sendersMax) return undefined;
    const timer = setTimeout(() => this.end(id), quietMs).unref();
    const streak = { sinceMs: performance.now(), timer, counters: undefined };
    this.#streaks.set(id, streak);
    return streak;
  }
}
