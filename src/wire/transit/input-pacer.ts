/**
 * Bounds the input that one turn handles, over all client connections. Its contract:
 *
 * 1. Input is handled as it arrives, for one slice of time in each turn. Later input waits.
 * 2. It waits in one of seven queues: for small input, for large input, for new connections of clients, for those of
 *    other ports, and for sockets that can take more output. Connections that renew leases have two of their own: for
 *    small input, and for all else. Nothing passes its own queue.
 * 3. After the sockets have been polled, each queue is served for one slice. One entry always is.
 * 4. While other work makes the turns long, these slices grow with it, up to a limit, so that input keeps its share.
 *
 * So a turn's input takes a few slices, and a renewal waits for others' uploads only behind one of its own connection.
 * The input of peers does not pass through here.
 */

export const sliceMs = 5;
export const sliceMsMax = 25;
/** What it counts as to let a socket be read again. The next turn pays for that read. */
export const resumeMs = 0.1;

export type InputKind = 'renewing' | 'renewingBulk' | 'small' | 'large' | 'handshake' | 'peerHandshake' | 'output';

export interface WaitingInput {
  /** Handles what has waited. Returns the least time that it must count as, if some of its work is done later. */
  serve(): number | undefined;
}

export interface PacerHost {
  nowMs(): number;
  /** Arranges a call of `endTurn`. */
  beginTurn(): void;
  /** Arranges one call of `serveWaiting`, after the sockets have been polled. */
  scheduleServing(): void;
}

export class InputPacer {
  readonly #host: PacerHost;
  readonly #queues: Readonly<Record<InputKind, Set<WaitingInput>>> = {
    renewing: new Set(),
    small: new Set(),
    renewingBulk: new Set(),
    large: new Set(),
    handshake: new Set(),
    peerHandshake: new Set(),
    output: new Set(),
  };
  /** When this turn's first input arrived, or -1. */
  #startedMs = -1;
  #isScheduled = false;
  /** When the queues were last served, if input was left in them. */
  #leftMs: number | undefined = undefined;

  constructor(host: PacerHost) {
    this.#host = host;
  }

  /** Whether input that has just arrived may be handled now. */
  admits(kind: InputKind): boolean {
    return this.#elapsedMs() < sliceMs && !(this.#isScheduled && this.#queues[kind].size > 0);
  }

  #elapsedMs(): number {
    const nowMs = this.#host.nowMs();
    if (this.#startedMs < 0) {
      this.#startedMs = nowMs;
      this.#host.beginTurn();
    }
    return nowMs - this.#startedMs;
  }

  /** An entry that is in this queue already keeps its place. */
  enqueue(kind: InputKind, input: WaitingInput): void {
    this.#queues[kind].add(input);
    this.#schedule();
  }

  remove(kind: InputKind, input: WaitingInput): void {
    this.#queues[kind].delete(input);
  }

  #schedule(): void {
    if (!this.#isScheduled) this.#host.scheduleServing();
    this.#isScheduled = true;
  }

  endTurn(): void {
    this.#startedMs = -1;
  }

  serveWaiting(): void {
    this.#isScheduled = false;
    const otherMs = this.#leftMs === undefined ? 0 : this.#host.nowMs() - this.#leftMs;
    const budgetMs = Math.min(Math.max(sliceMs, otherMs / 2), sliceMsMax);
    for (const queue of Object.values(this.#queues)) {
      this.#serve(queue, budgetMs);
      if (queue.size > 0) this.#schedule();
    }
    this.#leftMs = this.#isScheduled ? this.#host.nowMs() : undefined;
  }

  #serve(queue: Set<WaitingInput>, budgetMs: number): void {
    let spentMs = 0;
    for (const input of queue) {
      if (spentMs >= budgetMs) return;
      queue.delete(input);
      const startedMs = this.#host.nowMs();
      spentMs += Math.max(input.serve() ?? 0, this.#host.nowMs() - startedMs);
    }
  }
}
