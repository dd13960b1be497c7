/** A link manages the connection to one endpoint, including reconnection backoff. */
import { faultText } from '../../base/fault.js';
import { dialErrorText } from '../../net/tls/tls-errors.js';
import { CallHead, type ClientConnection } from '../../wire/grpc/client.js';
import { unansweredPing } from '../../wire/http2/connection.js';
import type { Header } from '../../wire/http2/hpack-encoder.js';
import { errorCode } from '../../wire/http2/protocol.js';
import { EtcdError } from '../errors.js';
import { backoffMs } from './backoff.js';
import type { Endpoint } from './endpoint.js';
import { Health } from './router.js';

/** Makes connections. `lost` is called once when a connection takes no more calls. */
export type Connect = (endpoint: Endpoint, lost: (reason: string) => void) => Promise<ClientConnection>;

export interface LinkEvents {
  dialing(): void;
  connected(link: Link): void;
  /** Called when a connection attempt fails. */
  failed(link: Link): void;
  disconnected(link: Link, reason: string): void;
}

/** Other endpoints are tried if connecting takes longer than this. */
const promptMs = 250;
/** A link counts as renewing leases for this long after `Failover` has last seen such a stream on it. */
const renewingMsMax = 1_000;
/** The number of tokens whose headers are cached. A client uses one at a time, but a proxy uses many. */
const tokensMax = 100;

/** Matches the errors from a TLS handshake with a server that does not speak TLS. */
const handshakeFaults = /disconnected before secure TLS|does not look like a TLS handshake/;

export class Link {
  connection: ClientConnection | undefined;
  readonly health = new Health();
  isPreferred = false;
  /** Why there is no connection. */
  fault = '';
  /** When the member last answered a caller's request, and when it last sent data, such as events, on a stream. */
  answeredMs = 0;
  streamedMs = 0;
  renewingMs = Number.NEGATIVE_INFINITY;
  #isDialling = false;
  #dialledMs = Number.NEGATIVE_INFINITY;
  #restsUntilMs = Number.NEGATIVE_INFINITY;
  #failures = 0;
  #hasLeft = false;
  /** The cache of `headOf`, indexed by token, then by the leader and timeout options, then by path. */
  readonly #heads = new Map<string, readonly Map<string, CallHead>[]>();

  constructor(
    readonly endpoint: Endpoint,
    readonly connect: Connect,
    readonly events: LinkEvents,
  ) {}

  /** Why there is no connection, with a guess if `http` and `https` may be mixed up. */
  get faultText(): string {
    const { fault, endpoint } = this;
    if (!endpoint.isSecure) return fault || 'no answer';
    // A member accepts connections before it has found a leader, but does not read from them.
    if (fault === '')
      return 'no answer; the member may be waiting for a leader, or the server may not speak TLS: try http://';
    return handshakeFaults.test(fault) ? `${fault}; the server may not speak TLS: try http://` : fault;
  }

  /** Whether calls can begin. A connection that has failed takes no more, but stays until its socket is closed. */
  get isOpen(): boolean {
    return this.connection?.http2.open === true;
  }

  /** Whether a connection attempt is in progress and began less than `promptMs` ago. */
  isDialledPromptly(nowMs: number): boolean {
    return this.#isDialling && nowMs - this.#dialledMs < promptMs;
  }

  canDial(nowMs: number): boolean {
    return this.connection === undefined && !this.#isDialling && nowMs >= this.#restsUntilMs;
  }

  /** Whether this link may connect soon, in which case calls wait for it instead of using an unhealthy member. */
  isPromising(nowMs: number): boolean {
    return this.isDialledPromptly(nowMs) || this.canDial(nowMs);
  }

  dial(nowMs: number): void {
    this.#isDialling = true;
    this.#dialledMs = nowMs;
    this.events.dialing();
    const lost = (reason: string) => this.#lost(connection, reason);
    let connection: ClientConnection | undefined;
    this.connect(this.endpoint, lost).then(
      (made) => {
        connection = made;
        this.#isDialling = false;
        // The endpoint may have been removed, or the connection closed, while the dial was completing.
        if (this.#hasLeft) made.drain();
        else if (made.http2.open) this.#made(made);
        else this.#failed(made.http2.failure);
      },
      (cause: unknown) => {
        this.#isDialling = false;
        this.#failed(cause instanceof Error && !(cause instanceof EtcdError) ? dialErrorText(cause) : faultText(cause));
      },
    );
  }

  #made(connection: ClientConnection): void {
    // The old connection may have answered its ping while this one was being made.
    if (this.isOpen && this.connection?.http2.pingedMs === -1) return connection.drain();
    this.#giveUp();
    this.connection = connection;
    this.#failures = 0;
    this.events.connected(this);
  }

  #failed(fault: string): void {
    this.fault = fault;
    this.#restsUntilMs = performance.now() + backoffMs(this.#failures++);
    this.events.failed(this);
  }

  /** Handles a lost connection. The first attempt to reconnect needs no backoff. */
  #lost(connection: ClientConnection | undefined, reason: string): void {
    if (connection === undefined || this.connection !== connection) return;
    this.connection = undefined;
    this.fault = reason;
    this.events.disconnected(this, reason);
  }

  /** When the member last sent anything but window updates. */
  get heardMs(): number {
    return this.connection?.http2.heardMs ?? 0;
  }

  /** How long the outstanding ping has waited, or 0 if there is none. */
  pingWaitMs(nowMs: number): number {
    const pingedMs = this.connection?.http2.pingedMs ?? -1;
    return pingedMs < 0 ? 0 : nowMs - pingedMs;
  }

  /**
   * Gives up a connection that has ignored a ping. If leases are still being renewed on it, it may only be
   * slow, so it stays until a new connection has answered.
   */
  checkPing(timeoutMs: number, nowMs: number): void {
    if (!this.isOpen || this.pingWaitMs(nowMs) < timeoutMs) return;
    if (nowMs - this.renewingMs > renewingMsMax) this.#giveUp();
    else if (!this.#isDialling && nowMs >= this.#restsUntilMs) this.dial(nowMs);
  }

  #giveUp(): void {
    const { connection } = this;
    connection?.http2.fail(errorCode.noError, unansweredPing);
    this.#lost(connection, unansweredPing);
  }

  /** Stops using this endpoint. Open calls are allowed to finish. */
  leave(): void {
    const { connection } = this;
    this.#hasLeft = true;
    this.#lost(connection, 'the endpoint is no longer used');
    connection?.drain();
  }

  /**
   * Returns the cached request headers for a method. `timeoutMs` is 0 or the default timeout, which is then included.
   * With `needsLeader`, a member without a leader rejects the call immediately instead of letting it time out.
   */
  headOf(path: string, token: string, needsLeader: boolean, timeoutMs: number): CallHead {
    const heads = this.#headsOf(token)[(needsLeader ? 1 : 0) + (timeoutMs > 0 ? 2 : 0)] as Map<string, CallHead>;
    let head = heads.get(path);
    if (head === undefined) {
      const { authority, isSecure } = this.endpoint;
      const metadata = [
        ...(token === '' ? [] : [{ name: 'token', value: token }]),
        ...(needsLeader ? [{ name: 'hasleader', value: 'true' }] : []),
      ];
      head = new CallHead(path, authority, { scheme: isSecure ? 'https' : 'http', metadata, timeoutMs });
      heads.set(path, head);
    }
    return head;
  }

  /** Returns `head` plus the caller's headers. The result is not cached, because they may differ for each call. */
  headWith({ path, headers, timeoutMs }: CallHead, added: readonly Header[]): CallHead {
    const { authority, isSecure } = this.endpoint;
    const own = headers.filter(({ name }) => name === 'token' || name === 'hasleader');
    return new CallHead(path, authority, {
      scheme: isSecure ? 'https' : 'http',
      metadata: [...own, ...added],
      timeoutMs,
    });
  }

  #headsOf(token: string): readonly Map<string, CallHead>[] {
    let heads = this.#heads.get(token);
    if (heads !== undefined) return heads;
    if (this.#heads.size >= tokensMax) this.#heads.clear();
    heads = noHeads();
    this.#heads.set(token, heads);
    return heads;
  }
}

const noHeads = (): readonly Map<string, CallHead>[] => Array.from({ length: 4 }, () => new Map());
