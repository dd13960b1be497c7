/**
 * Revokes expired leases on the leader. It scans twice a second, and proposes a limited number of revocations each time.
 *
 * Nothing is removed from the store here. A lease ends when its revocation is applied, on all members alike.
 */
import { check } from '../base/check.js';
import type { LeaseId } from '../base/ids.js';
import type { Deadlines } from './deadlines.js';

const scanIntervalMs = 500;
const revokesPerScanMax = 500;
/** A full scan may be in flight, which sustains the rate if commits take under one interval. etcd overlaps scans. */
const inFlightMax = revokesPerScanMax;
/** Above this many in flight (etcd's limit), keys are limited too, because writes queue behind revocations. */
const inFlightMin = 16;
const keysInFlightMax = 2000;

export interface Revoker {
  /** Proposes a revocation as root. Must call `LeaseExpirer.revocationDone` once, when it is applied or has failed. */
  revoke(id: LeaseId): void;
  keyCountOf(id: LeaseId): number;
}

export class LeaseExpirer {
  readonly #deadlines: Deadlines;
  readonly #revoker: Revoker;
  #lastScanMs = 0;
  #nextScanMs = Number.NEGATIVE_INFINITY;
  /** How many more leases the current scan may revoke. */
  #revokesLeft = 0;
  /** The number of keys of each revocation in flight, oldest first, and their sum. */
  readonly #inFlight: number[] = [];
  #keysInFlight = 0;
  #revoking = false;

  constructor(deadlines: Deadlines, revoker: Revoker) {
    this.#deadlines = deadlines;
    this.#revoker = revoker;
  }

  /** Must be called at least twice a second. */
  tick(nowMs: number): void {
    if (nowMs < this.#nextScanMs) return;
    // Keep a fixed schedule, so that late scans do not lower the rate. Skip scans that were missed entirely.
    this.#nextScanMs = (nowMs < this.#nextScanMs + scanIntervalMs ? this.#nextScanMs : nowMs) + scanIntervalMs;
    this.#lastScanMs = nowMs;
    this.#revokesLeft = revokesPerScanMax;
    this.#revoke();
  }

  revocationDone(): void {
    const keys = this.#inFlight.shift();
    check(keys !== undefined, 'a revocation ends only after it was proposed');
    this.#keysInFlight -= keys;
    this.#revoke();
  }

  get #hasCapacity(): boolean {
    const { length } = this.#inFlight;
    return length < inFlightMin || (length < inFlightMax && this.#keysInFlight < keysInFlightMax);
  }

  #revoke(): void {
    // A proposal that is rejected at once calls `revocationDone` while the loop below is still running.
    if (this.#revoking) return;
    this.#revoking = true;
    while (this.#hasCapacity && this.#revokesLeft > 0) {
      // Pick each lease just before its proposal, because its ID may be reused, or the leader may change, meanwhile.
      const [id] = this.#deadlines.takeDue(1, this.#lastScanMs);
      if (id === undefined) break;
      this.#revokesLeft--;
      const keys = this.#revoker.keyCountOf(id);
      this.#inFlight.push(keys);
      this.#keysInFlight += keys;
      this.#revoker.revoke(id);
    }
    this.#revoking = false;
  }
}
