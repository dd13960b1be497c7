/** Asks the other members for their time, for the backups and the write history. `peer-clocks.ts` decides on the result. */
import { idToHex, type MemberId } from '../../base/ids.js';
import type { Member } from '../../cluster/member.js';
import { fanOut, getRequest, jsonOf, type PeerResponse, type Peers } from '../ports/peers.js';
import type { ClockReading } from './clock-reading.js';
import { type ClockStatus, PeerClocks } from './peer-clocks.js';

/** Every member reports its time here, together with the status of its backups. */
export const peerStatusPath = '/quorate/backup';

const peerTimeoutMs = 1000;

export interface ClockCheckDeps {
  readonly memberId: MemberId;
  readonly members: { list(): readonly Pick<Member, 'id' | 'isLearner'>[] };
  readonly peers: Pick<Peers, 'request' | 'activeSinceMs' | 'supports'>;
  readClocks(): ClockReading;
}

export class ClockCheck {
  readonly #deps: ClockCheckDeps;
  readonly #clocks = new PeerClocks();
  #turn = 0;

  constructor(deps: ClockCheckDeps) {
    this.#deps = deps;
  }

  get status(): ClockStatus {
    return this.#clocks.status(this.#deps.readClocks(), this.isOnlyVoter, this.#reportingVoters.length);
  }

  get isOnlyVoter(): boolean {
    return this.#otherVoters.length === 0;
  }

  /** Only voters' clocks count, because the replicas of another site could outnumber them. */
  get #otherVoters(): MemberId[] {
    const { members, memberId } = this.#deps;
    return members.list().flatMap(({ id, isLearner }) => (isLearner || id === memberId ? [] : id));
  }

  get #connectedVoters(): MemberId[] {
    return this.#otherVoters.filter((id) => this.#deps.peers.activeSinceMs(id) !== undefined);
  }

  /** Members that run etcd do not report their time. */
  get #reportingVoters(): MemberId[] {
    return this.#connectedVoters.filter((id) => this.#deps.peers.supports(id, 'pressure'));
  }

  /**
   * Calls `done` once: with true as soon as a comparison that begins now finds the clock trusted, otherwise with false.
   */
  verify(done: (isTrusted: boolean) => void): void {
    this.#compareWith(this.#connectedVoters, done);
  }

  /** Like `verify`, for a caller that can try again. While the clock is trusted, it asks only one voter, each in turn. */
  verifyWithOne(done: (isTrusted: boolean) => void): void {
    const reporting = this.#reportingVoters;
    const next = reporting[this.#turn++ % reporting.length];
    this.#compareWith(next !== undefined && this.status.isTrusted ? [next] : this.#connectedVoters, done);
  }

  #compareWith(voters: readonly MemberId[], done: (isTrusted: boolean) => void): void {
    if (this.isOnlyVoter) return done(this.status.isTrusted);
    let isVerified = false;
    const compare = (id: MemberId, onEnd: (result: undefined) => void) => {
      const onCompared = (isCompared: boolean) => {
        const mayDecide = isCompared && !isVerified;
        if (mayDecide && this.status.isTrusted) {
          isVerified = true;
          done(true);
        }
        onEnd(undefined);
      };
      if (this.#deps.peers.supports(id, 'pressure')) this.query(id, (_, isCompared) => onCompared(isCompared));
      else onCompared(this.#record(id, this.#deps.readClocks().monotonicMs, undefined));
    };
    fanOut(voters, compare, () => isVerified || done(false));
  }

  /** Requests a peer's status, and records its time. `isCompared` says whether the response has updated `status`. */
  query(id: MemberId, done: (response: PeerResponse | undefined, isCompared: boolean) => void): void {
    const sentMs = this.#deps.readClocks().monotonicMs;
    this.#deps.peers.request(id, getRequest(peerStatusPath, peerTimeoutMs), (response) => {
      const hasResponded = response !== undefined && response.status < 500;
      done(response, hasResponded && this.#record(id, sentMs, timeIn(response)));
    });
  }

  #record(id: MemberId, sentMs: number, wallMs: number | undefined): boolean {
    const voters = this.#otherVoters;
    this.#clocks.keepOnly(voters.map(idToHex));
    if (!voters.includes(id)) return false;
    this.#clocks.record(idToHex(id), sentMs, this.#deps.readClocks().monotonicMs, wallMs);
    // A response without a timestamp cannot reveal whether this machine was suspended since the last comparison.
    return wallMs !== undefined || !this.#clocks.knowsAny(this.#connectedVoters.map(idToHex));
  }
}

/** A `Date` can hold slightly more. */
const timeMsMax = 8e15;

function timeIn(response: PeerResponse): number | undefined {
  const { nowMs } = Object(jsonOf(response));
  const isValidTime = Number.isSafeInteger(nowMs) && nowMs >= 0 && nowMs <= timeMsMax;
  return isValidTime ? nowMs : undefined;
}
