/** Polls the peers indefinitely, until their responses determine how a member without data should start. */
import { setTimeout as sleep } from 'node:timers/promises';
import { exponentialMs } from '../../base/backoff.js';
import type { Logger } from '../../base/logger.js';
import {
  checkFirstStart,
  entryOf,
  type FirstStart,
  hasRun,
  isOfOtherToken,
  type PeerState,
  sharesUrl,
  type Verdict,
} from '../../cluster/first-start.js';
import type { Member } from '../../cluster/member.js';
import type { RequestOptions } from '../../net/http-client.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { currentStateOf, stateOf } from './peer-states.js';

/**
 * An unresponsive member delays startup by one round. Its request stays open, so a late response counts in a later
 * round.
 */
const roundMs = 2000;
/** The timeout grows up to this limit, to allow for a slow name server. */
const timeoutMsMax = 30_000;
const pauseMsFirst = 25;
const pauseMsMax = 250;
const firstReportMs = 5000;
const reportMs = 30_000;

export interface PollOptions {
  readonly dialing: SecureDialing;
  readonly log: Logger;
}

export async function pollPeers(start: FirstStart, options: PollOptions): Promise<Exclude<Verdict, { kind: 'wait' }>> {
  const poll = new PeerPoll(start);
  const beganMs = performance.now();
  let reportAtMs = firstReportMs;
  for (let round = 0; ; round++) {
    const timeoutMs = Math.round(Math.min(roundMs + 2 * (performance.now() - beganMs), timeoutMsMax));
    const verdict = await poll.round({ timeoutMs, dialing: options.dialing });
    if (verdict.kind !== 'wait') return verdict;
    if (performance.now() - beganMs >= reportAtMs) {
      reportAtMs = performance.now() - beganMs + reportMs;
      options.log.warn('this member has no data; waiting for peers to confirm whether it has run before', {
        'waiting-for': verdict.silent.map((member) => poll.reasonFor(member)),
        'what-to-do': 'start the other members; if most of them are lost for good, see docs/how-to/recovery.md',
      });
    }
    await sleep(exponentialMs(pauseMsFirst, round, pauseMsMax));
  }
}

/** A peer's state, or a string that explains why it did not respond. */
type Answer = PeerState | string | undefined;

class PeerPoll {
  readonly #start: FirstStart;
  readonly #others: readonly Member[];
  /**
   * Each peer's answer. It stays valid if the peer stops responding, because any earlier run of this member predates
   * it.
   */
  readonly #answers = new Map<Member, PeerState>();
  readonly #faults = new Map<Member, string>();

  constructor(start: FirstStart) {
    this.#start = start;
    this.#others = start.members.filter((member) => member !== start.own);
  }

  /**
   * Polls all peers once. It waits for every response or timeout, because a slow peer may be the only one that knows
   * that this member has run before.
   */
  async round(ask: RequestOptions): Promise<Verdict> {
    await this.#askEach(this.#others, (member) => stateOf(member, ask));
    const verdict = checkFirstStart(this.#start, this.#answers);
    if (verdict.kind !== 'wait') return verdict;
    const running = this.#others.filter((member) => this.#answers.get(member)?.kind === 'running');
    await this.#askEach(running, (member) => currentStateOf(member, ask));
    return checkFirstStart(this.#start, this.#answers);
  }

  reasonFor(member: Member): string {
    const hasOtherList = this.#answers.get(member)?.kind === 'empty';
    const asked = this.#others.find((other) => sharesUrl(other, member));
    const fault = asked === undefined ? 'it is not in --initial-cluster' : (this.#faults.get(asked) ?? 'no answer');
    const why = hasOtherList ? 'it has a different initial cluster, token or state' : fault;
    return `${member.name} (${member.peerUrls.join(', ')}): ${why}`;
  }

  async #askEach(members: readonly Member[], ask: (member: Member) => Promise<Answer>): Promise<void> {
    const answered = Promise.all(members.map(async (member) => this.#note(member, await ask(member))));
    await Promise.race([answered, sleep(roundMs, undefined, { ref: false })]);
  }

  #note(member: Member, answer: Answer): void {
    if (typeof answer === 'string') this.#faults.set(member, answer);
    // Answers may arrive out of order, so keep the most informative one.
    else if (answer !== undefined && this.#weightOf(answer) >= this.#weightOf(this.#answers.get(member)))
      this.#answers.set(member, answer);
  }

  #weightOf(state: PeerState | undefined): number {
    if (state?.kind !== 'running' || isOfOtherToken(this.#start, state.cluster)) return 0;
    const own = entryOf(this.#start.own, state.cluster.members, this.#start.replaces);
    return own !== undefined && hasRun(own) ? 3 : state.isCurrent ? 2 : 1;
  }
}
