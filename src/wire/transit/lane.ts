/**
 * A part of the budget in which calls reserve memory before they use it.
 *
 * Clients that wait take turns, one claim each. A claim that is larger than the lane is granted when the lane is empty.
 *
 * While claims wait, holders that wait for their clients step aside, and no longer count against the lane. Only when
 * there is no space left for that do holders give way, one by one, until nobody waits.
 *
 * Invariant: `usedBytes` is the sum of the granted claims.
 */

/** Whoever has made a claim. */
export interface Holder {
  /** The claim has waited, and is now granted. This is called inside another claim's release, so it must only arrange work. */
  granted(): void;
  /** A number that changes whenever the client advances. Undefined while the holder is not waiting for its client. */
  progress(): number | undefined;
  /** The claim has been released for the sake of others. The holder must drop the memory. */
  giveWay(): void;
}

/** When holders must make way for claims that wait. */
export interface Patience {
  /** Holders step aside once they have waited `ms` for their clients, until they take `lanes` times the lane's size. */
  readonly aside: { readonly ms: number; readonly lanes: number };
  /** For a holder whose client has made no progress. */
  readonly stalledMs: number;
  /** For a holder whose client advances, but that could not step aside. */
  readonly slowMs: number;
  /** Giving way harms no client, so all holders that are overdue do it together. */
  readonly isCache?: boolean;
}

const endlessPatience: Patience = { aside: { ms: Infinity, lanes: 0 }, stalledMs: Infinity, slowMs: Infinity };

/** A client gets no more while it holds over this many times what is free. So a lone client leaves a quarter. */
const heldPerFreeMax = 3;
/** How many times its size a lane may hold through `overdraw`. */
const overdraftMax = 2;

export class Claim {
  state: 'waiting' | 'granted' | 'released' = 'waiting';
  /** How long the holder has waited for its client: in all, and since `lastProgress` changed. */
  heldMs = 0;
  idleMs = 0;
  /** The lane's time at which those two were last updated. */
  measuredMs = 0;
  isAside = false;
  lastProgress: number | undefined = undefined;

  constructor(
    readonly lane: Lane,
    readonly client: object,
    public bytes: number,
    readonly holder: Holder,
  ) {}

  get isGranted(): boolean {
    return this.state === 'granted';
  }

  /** Returns the bytes, or leaves the queue. */
  release(): void {
    this.lane.release(this);
  }
}

export class Lane {
  usedBytes = 0;
  /** Multiplies the space for the holders that step aside. */
  asideScale = 1;
  #bytesMax: number;
  #asideBytes = 0;
  #clockMs = 0;
  readonly #patience: Patience;
  /** Oldest first. */
  readonly #granted = new Set<Claim>();
  readonly #bytesByClient = new Map<object, number>();
  /** The claims that wait, by client. The first client is next. */
  readonly #waiting = new Map<object, Set<Claim>>();
  /** The clients that joined the queue lately, the newest last. Some may have left it since. */
  #newcomers: object[] = [];
  #isNewestNext = true;
  /** A claim that could not wait has found no room since the last tick. Its client is about to try again. */
  #hasTurnedDown = false;

  constructor(bytesMax: number, patience = endlessPatience) {
    this.#bytesMax = bytesMax;
    this.#patience = patience;
  }

  get bytesMax(): number {
    return this.#bytesMax;
  }

  set bytesMax(bytes: number) {
    this.#bytesMax = bytes;
    this.#grantWaiting();
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** What a new claim could get at once. */
  get freeBytes(): number {
    return this.hasWaiting ? 0 : Math.max(0, this.#bytesMax - this.usedBytes);
  }

  /** Returns a claim that is either granted already, or waits until `holder.granted`. */
  reserve(client: object, bytes: number, holder: Holder): Claim {
    const claim = new Claim(this, client, bytes, holder);
    if (this.#grantAtOnce(claim)) return claim;
    const queue = this.#waiting.get(client);
    if (queue !== undefined) queue.add(claim);
    else {
      this.#waiting.set(client, new Set([claim]));
      if (this.#newcomers.push(client) > 2 * this.#waiting.size) this.#newcomers.splice(0, this.#waiting.size);
    }
    return claim;
  }

  /** Like `reserve`, for memory that cannot wait. */
  tryReserve(client: object, bytes: number, holder: Holder): Claim | undefined {
    const claim = new Claim(this, client, bytes, holder);
    if (this.#grantAtOnce(claim)) return claim;
    this.#hasTurnedDown = true;
    return undefined;
  }

  /** Like `tryReserve`, for memory whose loss would harm its client. It passes those that wait, and the lane's size. */
  overdraw(client: object, bytes: number, holder: Holder): Claim | undefined {
    this.#hasTurnedDown ||= !this.#fits(bytes);
    if (this.#countedBytes > overdraftMax * this.#bytesMax) return undefined;
    const claim = new Claim(this, client, bytes, holder);
    this.#grant(claim);
    return claim;
  }

  /** Lowers a granted claim to what its holder really needs. */
  shrink(claim: Claim, bytes: number): void {
    if (!claim.isGranted || bytes >= claim.bytes) return;
    this.#count(claim, bytes - claim.bytes);
    claim.bytes = bytes;
    this.#grantWaiting();
  }

  release(claim: Claim): void {
    if (claim.state === 'released') return;
    this.#remove(claim);
    this.#grantWaiting();
  }

  #remove(claim: Claim): void {
    if (this.#granted.delete(claim)) this.#count(claim, -claim.bytes);
    else this.#dequeue(claim);
    claim.state = 'released';
  }

  #dequeue(claim: Claim): void {
    const queue = this.#waiting.get(claim.client);
    if (queue?.delete(claim) && queue.size === 0) this.#waiting.delete(claim.client);
    if (this.#waiting.size === 0 && this.#newcomers.length > 0) this.#newcomers = [];
  }

  #count({ client, isAside }: Claim, bytes: number): void {
    this.usedBytes += bytes;
    if (isAside) this.#asideBytes += bytes;
    if (isAside) return;
    const total = (this.#bytesByClient.get(client) ?? 0) + bytes;
    if (total === 0) this.#bytesByClient.delete(client);
    else this.#bytesByClient.set(client, total);
  }

  get #countedBytes(): number {
    return this.usedBytes - this.#asideBytes;
  }

  #fits(bytes: number): boolean {
    return this.#countedBytes === 0 || this.#countedBytes + bytes <= this.#bytesMax;
  }

  #hasItsShare(client: object): boolean {
    return (this.#bytesByClient.get(client) ?? 0) > heldPerFreeMax * Math.max(0, this.#bytesMax - this.#countedBytes);
  }

  /** A new claim may pass those that wait only if their clients have had their share. */
  #grantAtOnce(claim: Claim): boolean {
    if (!this.#fits(claim.bytes) || this.#hasItsShare(claim.client)) return false;
    for (const client of this.#waiting.keys()) if (!this.#hasItsShare(client)) return false;
    this.#grant(claim);
    return true;
  }

  #grant(claim: Claim): void {
    claim.state = 'granted';
    claim.measuredMs = this.#clockMs;
    this.#granted.add(claim);
    this.#count(claim, claim.bytes);
  }

  /** Stops at the first claim that does not fit, because smaller ones would otherwise keep it waiting for ever. */
  #grantWaiting(): void {
    if (this.#waiting.size === 0) return;
    for (const client of this.#waiting.keys()) if (!this.#hasItsShare(client) && !this.#grantNextOf(client)) return;
  }

  /** Grants the client's oldest claim if it fits, and moves the client to the end of the queue. */
  #grantNextOf(client: object): boolean {
    const queue = this.#waiting.get(client);
    const [claim] = queue ?? [];
    if (queue === undefined || claim === undefined || !this.#fits(claim.bytes)) return false;
    this.#dequeue(claim);
    if (this.#waiting.delete(client)) this.#waiting.set(client, queue);
    this.#grant(claim);
    claim.holder.granted();
    return true;
  }

  /** Makes room for the claims that want it. `elapsedMs` is the time since the last tick. */
  tick(elapsedMs: number): void {
    const hasTurnedDown = this.#hasTurnedDown;
    this.#hasTurnedDown = false;
    this.#clockMs += elapsedMs;
    if (this.#granted.size === 0) return;
    for (const claim of this.#granted) if (!claim.isAside) measure(claim, this.#clockMs);
    if (!this.hasWaiting && !hasTurnedDown) return;
    const { aside, isCache } = this.#patience;
    const isSlow = (claim: Claim) => !claim.isAside && claim.lastProgress !== undefined && claim.heldMs >= aside.ms;
    const slow = new Set([...this.#granted].filter(isSlow));
    this.#setAside(slow);
    this.#grantWaiting();
    // Those that have stepped aside can be very many, so they are asked only when their space is wanted.
    if (slow.size > 0) for (const claim of this.#granted) if (claim.isAside) measure(claim, this.#clockMs);
    const candidates = [...this.#granted].filter(({ isAside }) => !isAside || slow.size > 0);
    const overdue = candidates.filter((claim) => this.#isOverdue(claim));
    for (const claim of overdue.sort((a, b) => b.idleMs - a.idleMs)) {
      const isWanted = this.hasWaiting || hasTurnedDown;
      const isInTheWay = isWanted && this.#isOverdue(claim) && this.#freesRoom(claim, slow);
      if (!claim.isGranted || !(isInTheWay || isCache)) continue;
      this.#remove(claim);
      slow.delete(claim);
      claim.holder.giveWay();
      this.#setAside(slow);
      this.#grantFreedPlace();
    }
    this.#grantWaiting();
  }

  get #asideBytesMax(): number {
    return this.#patience.aside.lanes * this.asideScale * this.#bytesMax;
  }

  /** Moves the oldest claims of `slow` aside. Those for which there is no space stay in the set. */
  #setAside(slow: Set<Claim>): void {
    for (const claim of slow) {
      if (claim.isGranted) {
        if (this.#asideBytes + claim.bytes > this.#asideBytesMax) return;
        this.#count(claim, -claim.bytes);
        claim.isAside = true;
        this.#count(claim, claim.bytes);
      }
      slow.delete(claim);
    }
  }

  /** A holder that advances keeps its place aside, so the oldest ones finish. It never gives way to its own client. */
  #isOverdue({ client, isAside, heldMs, idleMs, lastProgress }: Claim): boolean {
    const { stalledMs, slowMs } = this.#patience;
    const othersWait = this.#waiting.size > (this.#waiting.has(client) ? 1 : 0);
    return idleMs >= stalledMs || (lastProgress !== undefined && heldMs >= slowMs && !isAside && othersWait);
  }

  /** A claim that has stepped aside is in nobody's way, unless the next slow one could take its space. */
  #freesRoom({ isAside }: Claim, [next]: ReadonlySet<Claim>): boolean {
    return !isAside || (next !== undefined && next.bytes <= this.#asideBytesMax);
  }

  /**
   * Gives every second freed place to the newest client. If a thousand clients froze while they waited, each holds its
   * claim for `stalledMs` in turn, and a healthy client would wait minutes behind them.
   */
  #grantFreedPlace(): void {
    const newcomers = this.#newcomers;
    while (newcomers.length > 0 && !this.#waiting.has(newcomers.at(-1) as object)) newcomers.pop();
    const newest = newcomers.at(-1);
    if (this.#isNewestNext && newest !== undefined) {
      if (!this.#grantNextOf(newest)) return;
      newcomers.pop();
    }
    this.#isNewestNext = !this.#isNewestNext;
    this.#grantWaiting();
  }
}

function measure(claim: Claim, clockMs: number): void {
  const elapsedMs = clockMs - claim.measuredMs;
  claim.measuredMs = clockMs;
  const progress = claim.holder.progress();
  if (progress !== undefined) claim.heldMs += elapsedMs;
  claim.idleMs = progress !== undefined && progress === claim.lastProgress ? claim.idleMs + elapsedMs : 0;
  claim.lastProgress = progress;
}
