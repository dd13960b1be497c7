/** One call's part of the budget, the same for gRPC and HTTP. Calls with small messages never need one. */
import { Account, TransitBudget, transitSizes } from './budget.js';
import type { Claim, Holder, Lane } from './lane.js';

/** How a method gets memory for a response that it cannot produce part by part. */
export interface ResponseMemory {
  /** Whether a response of this size may be built at once, without a claim. */
  fitsPool(bytes: number): boolean;
  /**
   * Counts `bytes` for the call, in place of any earlier figure. Returns false if there is no room now. The result of a
   * write may overdraw the budget, because its client cannot ask for it again. So may one that has had its turn.
   */
  hold(bytes: number, mayOverdraw?: boolean): boolean;
  /** Moves the request out of its lane. Returns false if the pool has no room for it. */
  leaveLane(): boolean;
  /** Counts input that has arrived for the response and waits elsewhere, as in a proxy's connection to a member. */
  countInput(bytes: number): void;
  /** Like `hold`, but after false the call waits for its turn. `granted` must only arrange work, such as waking a task. */
  reserve(bytes: number, granted: () => void): boolean;
}

/** What the budget needs from the transport of a call. */
export interface CallTransport {
  /** Lets the client send the rest of its request, which has waited. */
  invite(): void;
  /** Changes whenever the client takes some of the response. Undefined while nothing waits for the client. */
  readonly readProgress: number | undefined;
  /** Ends the call, because its client has stalled while others wait. */
  giveWay(): void;
}

type Asking = 'reserve' | 'tryReserve' | 'overdraw';

/** A claim whose granted bytes are taken off what its connection holds in the pool. */
class Reservation implements Holder {
  #claim: Claim | undefined;
  #coveredBytes = 0;
  #lastProgress: number | undefined;
  /** The link's acknowledged bytes once all that the holder has sent has arrived. */
  #arrivedAtBytes: number | undefined;

  constructor(
    private readonly account: Account,
    private readonly holder: Holder,
  ) {}

  /** The bytes that are granted. */
  get bytes(): number {
    return this.#coveredBytes;
  }

  get isWaiting(): boolean {
    return this.#claim?.state === 'waiting';
  }

  /** Replaces the claim. Returns whether the new one is granted. */
  ask(lane: Lane, bytes: number, asking: Asking): boolean {
    this.release();
    this.#lastProgress = undefined;
    this.#claim = lane[asking](this.account, bytes, this);
    if (this.isWaiting) this.account.budget.decisions?.record('transitWait');
    return this.#sync() > 0;
  }

  shrink(bytes: number): void {
    this.#claim?.lane.shrink(this.#claim, bytes);
    this.#sync();
  }

  release(): void {
    const claim = this.#claim;
    if (claim === undefined) return;
    this.#claim = undefined;
    this.#sync();
    claim.release();
  }

  #sync(): number {
    const bytes = this.#claim?.isGranted === true ? this.#claim.bytes : 0;
    this.account.add(this.#coveredBytes - bytes);
    this.#coveredBytes = bytes;
    return bytes;
  }

  granted(): void {
    this.#sync();
    this.holder.granted();
  }

  /**
   * On a slow link, the kernel may hold a minute of output. A client cannot react to a response or an invitation that has
   * not reached it, so the call advances while the link delivers the bytes up to its own.
   */
  progress(): number | undefined {
    const { link } = this.account;
    const progress = link?.isInputWaiting === true ? undefined : this.holder.progress();
    if (link === undefined || progress === undefined || progress !== this.#lastProgress) {
      this.#lastProgress = progress;
      this.#arrivedAtBytes = undefined;
      return progress;
    }
    const { acknowledgedBytes, queuedBytes } = this.account.delivery;
    this.#arrivedAtBytes ??= acknowledgedBytes + queuedBytes;
    return progress + Math.min(acknowledgedBytes, this.#arrivedAtBytes);
  }

  giveWay(): void {
    this.release();
    this.account.budget.decisions?.record('transitFull');
    this.holder.giveWay();
  }
}

export class CallMemory implements ResponseMemory {
  readonly #account: Account;
  readonly #request: Reservation;
  readonly #response: Reservation;
  #isReceiving = false;
  /** What the method holds, and what it waits for. */
  #heldBytes = 0;
  #wanted: { readonly bytes: number; readonly granted: () => void } | undefined;
  #inputBytes = 0;
  #isClosed = false;

  constructor(account: Account, transport: CallTransport) {
    this.#account = account;
    const giveWay = () => transport.giveWay();
    this.#request = new Reservation(account, {
      granted: () => transport.invite(),
      progress: () => (this.#isReceiving ? account.uploadedBytes : undefined),
      giveWay,
    });
    this.#response = new Reservation(account, {
      granted: () => this.#onGranted(),
      progress() {
        // A client's window updates queue behind its own uploads.
        const { readProgress } = transport;
        return readProgress === undefined ? undefined : readProgress + account.uploadedBytes;
      },
      giveWay,
    });
  }

  // The request. The transport counts its bytes, and a claim only moves them from the pool to a lane.

  /** The size of the request that the client may send. */
  get invitedBytes(): number {
    return this.#request.bytes;
  }

  get awaitsInvitation(): boolean {
    return this.#request.isWaiting;
  }

  /** Claims an incomplete request of `bytes` in all. Returns false while the client must wait for `invite`. */
  expect(bytes: number): boolean {
    this.#isReceiving = true;
    if (this.#request.bytes >= bytes || this.#isClosed) return true;
    if (this.#request.isWaiting) return false;
    const { budget } = this.#account;
    if (this.#request.ask(budget.requests(bytes), bytes, 'reserve')) return true;
    budget.narrow();
    return false;
  }

  /** The request is complete. Its claim lasts until `requestDone`. */
  received(bytes: number): void {
    this.#isReceiving = false;
    if (this.#request.isWaiting) this.#request.release();
    else this.#request.shrink(Math.max(1, bytes));
  }

  requestDone(): void {
    this.#isReceiving = false;
    this.#request.release();
  }

  /** Moves the request to the pool if it has room, so that a call that waits long keeps no other request waiting. */
  leaveLane(): boolean {
    if (!this.#account.admitsLarge(this.#request.bytes)) return false;
    this.requestDone();
    return true;
  }

  // The response.

  fitsPool(bytes: number): boolean {
    const { budget } = this.#account;
    if (bytes <= 2 * transitSizes.smallBytes) return bytes <= transitSizes.tightPartBytes || this.#account.admitsCall;
    return !budget.isTight && bytes <= budget.poolBytesMax / 64;
  }

  hold(bytes: number, mayOverdraw = false): boolean {
    return this.#take(bytes, mayOverdraw ? 'overdraw' : 'tryReserve');
  }

  countInput(bytes: number): void {
    if (this.#isClosed) return;
    this.#account.add(bytes - this.#inputBytes);
    this.#inputBytes = bytes;
  }

  reserve(bytes: number, granted: () => void): boolean {
    if (this.#take(bytes, 'reserve')) return true;
    this.#wanted = { bytes, granted };
    this.leaveLane();
    return false;
  }

  #take(bytes: number, asking: Asking): boolean {
    if (this.#isClosed) return true;
    const isHeld = bytes <= this.#heldBytes;
    this.#setHeld(0);
    // Prefer the pool, because its holders are never asked to give way.
    if (this.fitsPool(bytes)) this.#response.release();
    else if (isHeld) this.#response.shrink(bytes);
    else if (!this.#response.ask(this.#account.budget.responses(bytes), bytes, asking)) return false;
    this.#begin(bytes);
    return true;
  }

  #onGranted(): void {
    const wanted = this.#wanted;
    this.#wanted = undefined;
    this.#begin(wanted?.bytes ?? 0);
    wanted?.granted();
  }

  /** From here on the call lasts as long as its work or its reader takes. The method's figure includes the request. */
  #begin(bytes: number): void {
    this.#setHeld(bytes);
    this.requestDone();
  }

  #setHeld(bytes: number): void {
    this.#account.add(bytes - this.#heldBytes);
    this.#heldBytes = bytes;
  }

  /** Whether the transport may queue `bytes` that exist already. It counts them itself, and calls `sent` afterwards. */
  mayQueue(bytes: number, isWrite: boolean): boolean {
    if (this.#isClosed || bytes <= Math.max(this.#heldBytes, this.#response.bytes) || this.fitsPool(bytes)) return true;
    const { budget } = this.#account;
    if (this.#response.ask(budget.responses(bytes), bytes, isWrite ? 'overdraw' : 'tryReserve')) return true;
    budget.decisions?.record('transitFull');
    return false;
  }

  sent(): void {
    if (this.#heldBytes === 0 && !this.#response.isWaiting) this.#response.release();
  }

  close(): void {
    this.countInput(0);
    this.#isClosed = true;
    this.#setHeld(0);
    this.#request.release();
    this.#response.release();
  }
}

/** For calls outside any budget. It is closed, and so it grants everything and counts nothing. */
export const unlimitedMemory = new CallMemory(new Account(new TransitBudget()), {
  invite() {},
  readProgress: undefined,
  giveWay() {},
});
unlimitedMemory.close();
