/** Asks the other members until their answers tell what a member without data may do. It never gives up. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from '../base/logger.js';
import { type FirstStart, judgeFirstStart, type PeerState, type Verdict } from '../cluster/first-start.js';
import type { Member } from '../cluster/member.js';
import type { AskOptions } from '../net/ask.js';
import type { SecureDialing } from '../net/secure-dialing.js';
import { currentStateOf, stateOf } from './peer-states.js';

/** The first timeout is short, because an absent member delays the others by it. Later ones allow for a busy member. */
const timeoutMsFirst = 2000;
const timeoutMsMax = 5000;
const pauseMsFirst = 25;
const pauseMsMax = 250;
const firstReportMs = 5000;
const reportMs = 30_000;

export interface Asking {
  readonly dialing: SecureDialing;
  readonly log: Logger;
}

export async function awaitVerdict(start: FirstStart, asking: Asking): Promise<Exclude<Verdict, { kind: 'wait' }>> {
  const survey = new Survey(start);
  const beganMs = performance.now();
  let reportAtMs = firstReportMs;
  for (let pauseMs = pauseMsFirst; ; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
    const timeoutMs = Math.round(Math.min(timeoutMsFirst + performance.now() - beganMs, timeoutMsMax));
    const verdict = await survey.round({ timeoutMs, dialing: asking.dialing });
    if (verdict.kind !== 'wait') return verdict;
    if (performance.now() - beganMs >= reportAtMs) {
      reportAtMs = performance.now() - beganMs + reportMs;
      asking.log.warn('this member has no data, and waits for the others to say whether it has run before', {
        'waiting-for': verdict.silent.map((member) => survey.reasonFor(member)),
        'what-to-do': 'start the other members; if most of them are lost for good, see docs/recovery.md',
      });
    }
    await sleep(pauseMs);
  }
}

class Survey {
  readonly #start: FirstStart;
  readonly #others: readonly Member[];
  /** An answer stays valid when its member falls silent, because any earlier run of this member was before it. */
  readonly #answers = new Map<Member, PeerState>();
  readonly #faults = new Map<Member, string>();

  constructor(start: FirstStart) {
    this.#start = start;
    this.#others = start.members.filter((member) => member !== start.own);
  }

  /** Judges only when all have had their time, so that a quick "no" cannot overtake a slow "yes". */
  async round(ask: AskOptions): Promise<Verdict> {
    await Promise.all(this.#others.map(async (member) => this.#note(member, await stateOf(member, ask))));
    const verdict = judgeFirstStart(this.#start, this.#answers);
    if (verdict.kind !== 'wait') return verdict;
    const running = this.#others.filter((member) => this.#answers.get(member)?.kind === 'running');
    await Promise.all(running.map(async (member) => this.#note(member, await currentStateOf(member, ask))));
    return judgeFirstStart(this.#start, this.#answers);
  }

  reasonFor(member: Member): string {
    const hasOtherList = this.#answers.get(member)?.kind === 'empty';
    const why = hasOtherList ? 'it has another initial cluster, token or state' : this.#faults.get(member);
    return `${member.name} (${member.peerUrls.join(', ')}): ${why ?? 'it is not in --initial-cluster'}`;
  }

  #note(member: Member, answer: PeerState | string | undefined): void {
    if (typeof answer === 'string') this.#faults.set(member, answer);
    else if (answer !== undefined) this.#answers.set(member, answer);
  }
}
