/** Polls the peers indefinitely, until their responses determine how a member without data should start. */
import { setTimeout as sleep } from 'node:timers/promises';
import { exponentialMs } from '../../base/backoff.js';
import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import {
  type Caller,
  type Decision,
  decideFirstStart,
  type FirstStart,
  findOwn,
  hasOtherToken,
  hasRun,
  type PeerState,
  sharesUrl,
  stateAtUrlsOf,
} from '../../cluster/first-start.js';
import type { Member } from '../../cluster/member.js';
import type { RequestOptions } from '../../net/http-client.js';
import { membersTimeoutMs } from '../../net/running-cluster.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { listenForCalls } from './listen-time.js';
import { currentStateOf, type EarlyPorts, stateOf } from './peer-states.js';

/** How long a round waits for responses. Requests stay open after that, so a late response still counts. */
const roundMs = 2000;
/** The timeout grows up to this limit, to allow for a slow name server. */
const timeoutMsMax = 30_000;
const pauseMsFirst = 25;
const pauseMsMax = 250;
/** A founder stays empty for longer than a pause, so that the others decide alike, and any of them can lead first. */
const lingerMs = pauseMsMax + 50;
const firstReportMs = 5000;
const reportIntervalMs = 30_000;

const absentRisk = 'if an absent member holds data of this cluster, acknowledged writes can be lost';

export interface PollOptions {
  readonly dialing: SecureDialing;
  readonly log: Logger;
  readonly ports: EarlyPorts;
  /** The members that have called this one so far. */
  callers(): readonly Caller[];
  /** How long to listen for callers before founding a cluster. */
  readonly listenMs: number;
  /** Rejects if no peer can be reached, as etcd does with `--initial-cluster-state=existing`. */
  readonly needsPeer?: boolean;
}

export async function pollPeers(start: FirstStart, options: PollOptions): Promise<Exclude<Decision, { kind: 'wait' }>> {
  const { log, dialing, listenMs, needsPeer = false } = options;
  const poll = new PeerPoll(start, options.callers);
  const startedMs = performance.now();
  const elapsedMs = () => performance.now() - startedMs;
  let reportAtMs = firstReportMs;
  for (let round = 0; ; round++) {
    const timeoutMs = Math.round(Math.min((needsPeer ? membersTimeoutMs : roundMs) + 2 * elapsedMs(), timeoutMsMax));
    await poll.round({ timeoutMs, dialing });
    if (listenMs > 0 && poll.decide().kind === 'create')
      await (start.members.length === 1
        ? listenForCalls(listenMs, options.ports)
        : sleep(Math.max(listenMs - elapsedMs(), lingerMs)));
    const decision = poll.decide();
    if (decision.kind !== 'wait') {
      const proof = poll.prove();
      if (proof.kind === 'wait' && (decision.kind === 'create' || decision.kind === 'join'))
        log.warn('starting without proof that this member is new, because --allow-absent-members is set', {
          absent: poll.explain(proof.pending),
          risk: absentRisk,
        });
      return decision;
    }
    if (needsPeer && poll.hasReachedNobody) {
      log.warn('failed to get cluster response', { errors: poll.explain(decision.pending) });
      throw new Error(
        'cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs',
      );
    }
    if (elapsedMs() >= reportAtMs) {
      reportAtMs = elapsedMs() + reportIntervalMs;
      reportWaiting(start, poll.explain(decision.pending), log);
    }
    await sleep(exponentialMs(pauseMsFirst, round, pauseMsMax));
  }
}

function reportWaiting({ allowsAbsent }: FirstStart, pending: readonly string[], log: Logger): void {
  const option =
    allowsAbsent === true
      ? ' --allow-absent-members needs a majority, and omits no peer that has data and calls this member: check that this member can reach its peers.'
      : ` If this member has never run, --allow-absent-members (or the same setting in its configuration file or options) lets it start with a majority, but ${absentRisk}.`;
  log.warn('this member has no data; waiting for peers to confirm whether it has run before', {
    'waiting-for': pending,
    'what-to-do': `start the other members, and check --data-dir.${option} If data is lost, see docs/how-to/recovery.md`,
  });
}

/** A peer's state, or a string that explains why it did not respond. */
type PollResult = PeerState | string | undefined;

class PeerPoll {
  readonly #start: FirstStart;
  readonly #callers: () => readonly Caller[];
  /** The peers that the flags name, and the voters that those have listed. */
  readonly #others: Member[];
  /** Each peer's reported state. A member list stays valid if the peer goes down, as it is newer than our last run. */
  readonly #states = new Map<Member, PeerState>();
  readonly #errors = new Map<Member, string>();

  constructor(start: FirstStart, callers: () => readonly Caller[]) {
    this.#start = start;
    this.#callers = callers;
    this.#others = start.members.filter((member) => member !== start.own);
  }

  /**
   * Polls all peers once. It waits for every response or timeout, because a slow peer may be the only one that knows
   * that this member has run before.
   */
  async round(http: RequestOptions): Promise<void> {
    await this.#pollEach(this.#others, (member) => stateOf(member, http));
    const proof = this.prove();
    if (proof.kind !== 'wait') return;
    const unlisted = proof.pending.filter((voter) => !this.#others.some((other) => sharesUrl(other, voter)));
    this.#others.push(...unlisted);
    const running = this.#others.filter((member) => this.#states.get(member)?.kind === 'running');
    await Promise.all([
      this.#pollEach(unlisted, (member) => stateOf(member, http)),
      this.#pollEach(running, (member) => currentStateOf(member, http)),
    ]);
  }

  decide(): Decision {
    return decideFirstStart(this.#start, this.#states, this.#callers());
  }

  /** The decision without `--allow-absent-members`. */
  prove(): Decision {
    return decideFirstStart({ ...this.#start, allowsAbsent: false }, this.#states, this.#callers());
  }

  get hasReachedNobody(): boolean {
    return this.#states.size === 0 && this.#errors.size === this.#others.length;
  }

  /** Says of each member why it has not settled the question. */
  explain(members: readonly Member[]): readonly string[] {
    return members.map(
      (member) => `${member.name || idToHex(member.id)} (${member.peerUrls.join(', ')}): ${this.#reasonFor(member)}`,
    );
  }

  #reasonFor(member: Member): string {
    const state = stateAtUrlsOf(member, this.#states);
    if (state === undefined) return [...this.#errors].find(([peer]) => sharesUrl(peer, member))?.[1] ?? 'no response';
    if (state.kind === 'joining') return 'it has not received the log yet, or was restored and waits for its peers';
    if (state.kind === 'starting') return 'it is starting';
    if (state.kind === 'empty') {
      if (hasRun(member)) return 'it has lost its data';
      return this.#start.mayCreate ? 'it has a different initial cluster, token or state' : 'it has no data either';
    }
    if (hasOtherToken(this.#start, state.cluster))
      return 'it still runs a cluster that was founded with another token or other URLs';
    const isListed = findOwn(this.#start.own, state.cluster.members, this.#start.replacesLostMember) !== undefined;
    return isListed ? 'it has no quorum' : 'it has no quorum, and does not list this member';
  }

  async #pollEach(members: readonly Member[], poll: (member: Member) => Promise<PollResult>): Promise<void> {
    const settled = Promise.all(members.map(async (member) => this.#record(member, await poll(member))));
    await Promise.race([settled, sleep(roundMs, undefined, { ref: false })]);
  }

  #record(member: Member, result: PollResult): void {
    const known = this.#states.get(member);
    if (typeof result === 'string') {
      this.#errors.set(member, result);
      // A peer without data may have been stopped to restore a backup, or to mount the right volume.
      if (known?.kind !== 'running') this.#states.delete(member);
    } else if (result !== undefined && this.#rankOf(result) >= this.#rankOf(known)) {
      // Responses may arrive out of order, so keep the most informative one.
      this.#states.set(member, result);
    }
  }

  #rankOf(state: PeerState | undefined): number {
    if (state?.kind !== 'running' || hasOtherToken(this.#start, state.cluster)) return 0;
    const own = findOwn(this.#start.own, state.cluster.members, this.#start.replacesLostMember);
    return own !== undefined && hasRun(own) ? 3 : state.isCurrent ? 2 : 1;
  }
}
