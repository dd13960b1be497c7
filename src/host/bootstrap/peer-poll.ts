/** Polls the peers indefinitely, until their responses determine how a member without data should start. */
import { setTimeout as sleep } from 'node:timers/promises';
import { exponentialMs } from '../../base/backoff.js';
import type { Logger } from '../../base/logger.js';
import {
  type Decision,
  decideFirstStart,
  type FirstStart,
  findOwn,
  hasOtherToken,
  hasRun,
  type PeerState,
  sharesUrl,
} from '../../cluster/first-start.js';
import type { Member } from '../../cluster/member.js';
import type { RequestOptions } from '../../net/http-client.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { currentStateOf, stateOf } from './peer-states.js';

/** How long a round waits for responses. Requests stay open after that, so a late response still counts. */
const roundMs = 2000;
/** The timeout grows up to this limit, to allow for a slow name server. */
const timeoutMsMax = 30_000;
const pauseMsFirst = 25;
const pauseMsMax = 250;
const firstReportMs = 5000;
const reportIntervalMs = 30_000;

export interface PollOptions {
  readonly dialing: SecureDialing;
  readonly log: Logger;
}

export async function pollPeers(start: FirstStart, options: PollOptions): Promise<Exclude<Decision, { kind: 'wait' }>> {
  const poll = new PeerPoll(start);
  const startedMs = performance.now();
  let reportAtMs = firstReportMs;
  for (let round = 0; ; round++) {
    const timeoutMs = Math.round(Math.min(roundMs + 2 * (performance.now() - startedMs), timeoutMsMax));
    const decision = await poll.round({ timeoutMs, dialing: options.dialing });
    if (decision.kind !== 'wait') return decision;
    if (performance.now() - startedMs >= reportAtMs) {
      reportAtMs = performance.now() - startedMs + reportIntervalMs;
      options.log.warn('this member has no data; waiting for peers to confirm whether it has run before', {
        'waiting-for': decision.pending.map((member) => poll.reasonFor(member)),
        'what-to-do': 'start the other members; if most of them are lost for good, see docs/how-to/recovery.md',
      });
    }
    await sleep(exponentialMs(pauseMsFirst, round, pauseMsMax));
  }
}

/** A peer's state, or a string that explains why it did not respond. */
type PollResult = PeerState | string | undefined;

class PeerPoll {
  readonly #start: FirstStart;
  readonly #others: readonly Member[];
  /** Each peer's reported state. It stays valid if the peer goes down, as it is newer than our last run. */
  readonly #states = new Map<Member, PeerState>();
  readonly #errors = new Map<Member, string>();

  constructor(start: FirstStart) {
    this.#start = start;
    this.#others = start.members.filter((member) => member !== start.own);
  }

  /**
   * Polls all peers once. It waits for every response or timeout, because a slow peer may be the only one that knows
   * that this member has run before.
   */
  async round(http: RequestOptions): Promise<Decision> {
    await this.#pollEach(this.#others, (member) => stateOf(member, http));
    const decision = decideFirstStart(this.#start, this.#states);
    if (decision.kind !== 'wait') return decision;
    const running = this.#others.filter((member) => this.#states.get(member)?.kind === 'running');
    await this.#pollEach(running, (member) => currentStateOf(member, http));
    return decideFirstStart(this.#start, this.#states);
  }

  reasonFor(member: Member): string {
    const hasOtherList = this.#states.get(member)?.kind === 'empty';
    const polled = this.#others.find((other) => sharesUrl(other, member));
    const error = polled === undefined ? 'it is not in --initial-cluster' : (this.#errors.get(polled) ?? 'no answer');
    const why = hasOtherList ? 'it has a different initial cluster, token or state' : error;
    return `${member.name} (${member.peerUrls.join(', ')}): ${why}`;
  }

  async #pollEach(members: readonly Member[], poll: (member: Member) => Promise<PollResult>): Promise<void> {
    const settled = Promise.all(members.map(async (member) => this.#record(member, await poll(member))));
    await Promise.race([settled, sleep(roundMs, undefined, { ref: false })]);
  }

  #record(member: Member, result: PollResult): void {
    if (typeof result === 'string') this.#errors.set(member, result);
    // Responses may arrive out of order, so keep the most informative one.
    else if (result !== undefined && this.#rankOf(result) >= this.#rankOf(this.#states.get(member)))
      this.#states.set(member, result);
  }

  #rankOf(state: PeerState | undefined): number {
    if (state?.kind !== 'running' || hasOtherToken(this.#start, state.cluster)) return 0;
    const own = findOwn(this.#start.own, state.cluster.members, this.#start.replacesLostMember);
    return own !== undefined && hasRun(own) ? 3 : state.isCurrent ? 2 : 1;
  }
}
