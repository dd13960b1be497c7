/** Observes every claim of one lane, and checks the lane's part of the contract against what the clients really do. */
import type { Claim, Holder, Lane } from '../../wire/transit/lane.js';
import { assert } from '../checkers/checker.js';
import type { SimConnection } from './connection.js';
import type { Scene } from './scene.js';

export type LaneKind = 'request' | 'response' | 'event';

/** The contract's times. They are repeated here, so that a change of the budget's own table is noticed. */
const stalledMs = { request: 2000, response: 5000, event: 2000 };
const asideLanes = { request: 6, response: 2, event: 0 };
const asideMs = { request: 500, response: 1000, event: 0 };
const slowSenderMs = 10_000;
/** Ticks are coarse, and a response may be built for a while before it waits for its client. */
const slackMs = 1000;

interface Observed {
  grantedMs: number;
  progress: number | undefined;
  progressMs: number;
  wasAside?: boolean;
}

const bytesOf = (claims: readonly Claim[]): number => claims.reduce((sum, { bytes }) => sum + bytes, 0);

export class LaneChecker {
  /** Whoever has asked for the lane, even in vain. The owner of the set removes them. */
  readonly holders = new Set<Holder>();
  /** The lane has turned down a claim or ended one, which justifies one refusal. The owner resets this. */
  hasRefused = false;
  /** The same for a claim that could not wait, until the end of the next tick. */
  #hasTurnedDown = false;
  readonly #claims = new Map<Claim, Observed>();
  /** For each client that waits and holds nothing, how often each other client has been served meanwhile. */
  readonly #passed = new Map<object, { readonly counts: Map<object, number>; readonly givenWay: number }>();
  #givenWay = 0;
  #highestBytesMax = 0;
  #wantedSinceMs = Number.POSITIVE_INFINITY;
  /** Since when others have waited behind a slow holder that needs the space of those that have stepped aside. */
  #asideWantedSinceMs = Number.POSITIVE_INFINITY;
  /** Found inside the member, whose error boundary would catch an exception. */
  #violation: string | undefined;

  constructor(
    readonly lane: Lane,
    readonly kind: LaneKind,
    readonly scene: Scene,
    readonly connectionOf: (client: object) => SimConnection | undefined,
  ) {
    const [reserve, tryReserve] = [lane.reserve.bind(lane), lane.tryReserve.bind(lane)];
    const [overdraw, tick] = [lane.overdraw.bind(lane), lane.tick.bind(lane)];
    lane.reserve = (client, bytes, holder) => this.#observe(holder, (own) => reserve(client, bytes, own)) as Claim;
    lane.tryReserve = (client, bytes, holder) => {
      const hasRoom = this.#hasRoom(client, bytes) && !lane.hasWaiting;
      return this.#observe(holder, (own) => tryReserve(client, bytes, own)) ?? this.#onTurnedDown(bytes, hasRoom);
    };
    lane.overdraw = (client, bytes, holder) => {
      const hasRoom = this.#hasRoom(client, bytes);
      this.#hasTurnedDown ||= !hasRoom;
      return this.#observe(holder, (own) => overdraw(client, bytes, own), true) ?? this.#onTurnedDown(bytes, hasRoom);
    };
    lane.tick = (elapsedMs) => {
      tick(elapsedMs);
      this.#hasTurnedDown = false;
    };
  }

  /** Whether a claim fits, and its client has left a quarter to others. `leaving` counts as if it were still granted. */
  #hasRoom(client: object, bytes: number, leaving?: Claim): boolean {
    const counted = this.#granted(leaving).filter(({ isAside }) => !isAside);
    const freeBytes = this.lane.bytesMax - bytesOf(counted);
    const ownBytes = bytesOf(counted.filter((claim) => claim.client === client));
    return counted.length === 0 || (bytes <= freeBytes && ownBytes <= 3 * freeBytes);
  }

  #granted(leaving: Claim | undefined): Claim[] {
    return [...this.#claims.keys()].filter((claim) => claim.isGranted || claim === leaving);
  }

  #onTurnedDown(bytes: number, hasRoom: boolean): undefined {
    this.hasRefused = this.#hasTurnedDown = true;
    if (hasRoom) this.#violation ??= `needless: a ${this.kind} of ${bytes} bytes was turned down although it fits`;
  }

  /** Explains why a call need not have been ended, or returns undefined if others wait for its memory. */
  #whyNeedless(leaving: Claim): string | undefined {
    const waiting = [...this.#claims.keys()].filter(({ state }) => state === 'waiting');
    if (!this.#hasTurnedDown && waiting.every(({ client, bytes }) => this.#hasRoom(client, bytes, leaving)))
      return 'nobody waits for room';
    const slow = this.#granted(leaving).filter(({ isAside, lastProgress }) => isAside || lastProgress !== undefined);
    const isFull = bytesOf(slow) > asideLanes[this.kind] * this.lane.bytesMax;
    return isFull && slow.some(({ isAside }) => !isAside) ? undefined : 'all slow holders could step aside';
  }

  #observe(holder: Holder, ask: (holder: Holder) => Claim | undefined, mayOverdraw = false): Claim | undefined {
    if (this.kind === 'event') this.holders.add(holder);
    const claim: Claim | undefined = ask({
      progress: () => holder.progress(),
      granted: () => {
        this.#onGranted(claim as Claim);
        holder.granted();
      },
      giveWay: () => {
        this.#onGivenWay(claim as Claim);
        holder.giveWay();
      },
    });
    if (claim === undefined) return undefined;
    this.#claims.set(claim, { grantedMs: Number.POSITIVE_INFINITY, progress: undefined, progressMs: 0 });
    if (claim.isGranted) this.#onGranted(claim, mayOverdraw);
    else this.#onWait(claim);
    return claim;
  }

  #has(client: object, state: Claim['state']): boolean {
    for (const claim of this.#claims.keys()) if (claim.client === client && claim.state === state) return true;
    return false;
  }

  #onWait(claim: Claim): void {
    const { client } = claim;
    this.scene.totals[`${this.kind}Waits`]++;
    if (!this.#has(client, 'granted')) this.#passed.set(client, { counts: new Map(), givenWay: this.#givenWay });
  }

  #checkBound(claim: Claim, mayOverdraw: boolean): void {
    const { usedBytes, bytesMax } = this.lane;
    let asideBytes = 0;
    for (const { isGranted, isAside, bytes } of this.#claims.keys()) if (isGranted && isAside) asideBytes += bytes;
    // A lower limit takes back nothing from those that have stepped aside.
    this.#highestBytesMax = Math.max(this.#highestBytesMax, bytesMax);
    const asideBytesMax = asideLanes[this.kind] * this.#highestBytesMax;
    const countedBytesMax = mayOverdraw ? 2 * bytesMax + claim.bytes : Math.max(bytesMax, claim.bytes);
    if (asideBytes > asideBytesMax || usedBytes - asideBytes > countedBytesMax)
      this.#violation ??= `bound: a ${this.kind} lane of ${bytesMax} bytes has granted ${usedBytes}`;
  }

  #onGranted(claim: Claim, mayOverdraw = false): void {
    (this.#claims.get(claim) as Observed).grantedMs = this.scene.schedule.nowMs;
    this.#checkBound(claim, mayOverdraw);
    // The result of a write takes no turn.
    if (mayOverdraw) return;
    this.#passed.delete(claim.client);
    for (const [client, { counts, givenWay }] of this.#passed) {
      const count = (counts.get(claim.client) ?? 0) + 1;
      counts.set(claim.client, count);
      if (!this.#has(client, 'waiting')) this.#passed.delete(client);
      // The place of a holder that gives way may go to the newest client.
      else if (count > 1 + this.#givenWay - givenWay)
        this.#violation ??= `turns: a client got ${count} ${this.kind}s while another one waited for its first`;
    }
  }

  #onGivenWay(claim: Claim): void {
    this.#givenWay++;
    this.scene.totals[`${this.kind}sGivenWay`]++;
    // Dropped events are read again, so no call ends.
    if (this.kind === 'event') return;
    this.hasRefused = true;
    const reason = this.#whyNeedless(claim);
    if (reason !== undefined) this.#violation ??= `needless: a ${this.kind} had to give way although ${reason}`;
    const connection = this.connectionOf(claim.client);
    if (connection === undefined || connection.hasStalled) return;
    const heldMs = this.scene.schedule.nowMs - (this.#claims.get(claim) as Observed).grantedMs;
    if (this.kind === 'response' || heldMs < slowSenderMs - slackMs)
      this.#violation ??= `cutOff: a client that advances lost its ${this.kind} of ${claim.bytes} bytes after ${heldMs} ms`;
  }

  /** Must be called several times a second. */
  check(): void {
    const { lane, kind } = this;
    const { nowMs } = this.scene.schedule;
    assert(this.#violation === undefined, () => `${this.#violation}`);
    this.#highestBytesMax = Math.max(this.#highestBytesMax, lane.bytesMax);
    this.#wantedSinceMs = lane.hasWaiting ? Math.min(this.#wantedSinceMs, nowMs) : Number.POSITIVE_INFINITY;
    this.#asideWantedSinceMs = this.#isAsideWanted ? Math.min(this.#asideWantedSinceMs, nowMs) : Infinity;
    let grantedBytes = 0;
    for (const [claim, seen] of this.#claims) {
      if (claim.state === 'released') this.#claims.delete(claim);
      if (!claim.isGranted) continue;
      grantedBytes += claim.bytes;
      if (claim.isAside && seen.wasAside !== true) this.scene.totals.stepsAside++;
      seen.wasAside = claim.isAside;
      const wantedSinceMs = claim.isAside ? this.#asideWantedSinceMs : this.#wantedSinceMs;
      const blockedMs = nowMs - Math.max(this.#stalledSinceMs(claim, seen), seen.grantedMs, wantedSinceMs);
      const isExcused = this.scene.disruptedUntilMs > seen.grantedMs;
      assert(
        blockedMs <= stalledMs[kind] + slackMs || isExcused,
        () => `stalled: a ${kind} of ${claim.bytes} bytes has kept others waiting for ${blockedMs} ms`,
      );
    }
    assert(grantedBytes === lane.usedBytes, () => `bound: ${grantedBytes} bytes are granted, not ${lane.usedBytes}`);
    assert(grantedBytes > 0 || !lane.hasWaiting, () => `turns: a ${kind} waits for an empty lane`);
  }

  get #isAsideWanted(): boolean {
    const { lane, kind } = this;
    const slow = [...this.#claims.keys()].filter(
      ({ isGranted, isAside, heldMs, lastProgress }) =>
        isGranted && !isAside && lastProgress !== undefined && heldMs >= asideMs[kind],
    );
    return lane.hasWaiting && slow.length > 0 && slow.every(({ bytes }) => bytes <= asideLanes[kind] * lane.bytesMax);
  }

  #stalledSinceMs(claim: Claim, seen: Observed): number {
    const { nowMs } = this.scene.schedule;
    // Events give way even if their client advances.
    if (this.kind === 'event') return 0;
    const progress = claim.holder.progress();
    if (progress === undefined || progress !== seen.progress) Object.assign(seen, { progress, progressMs: nowMs });
    return Math.min(seen.progressMs, this.connectionOf(claim.client)?.stalledSinceMs ?? nowMs);
  }
}
