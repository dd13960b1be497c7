/** A link manages the connection to one endpoint, including reconnection backoff. */
import { errorText } from '../../base/error-text.js';
import { productVersion } from '../../base/version.js';
import { dialErrorText } from '../../net/tls/tls-errors.js';
import { CallHead, type ClientConnection } from '../../wire/grpc/client.js';
import { pingTimeoutReason } from '../../wire/http2/connection.js';
import type { Header } from '../../wire/http2/hpack-encoder.js';
import { errorCode } from '../../wire/http2/protocol.js';
import { EtcdError } from '../errors.js';
import { backoffMs } from './backoff.js';
import type { Endpoint } from './endpoint.js';
import { Health } from './router.js';

/** Dials an endpoint. `lost` is called once, when the connection stops accepting calls. */
export type Connect = (endpoint: Endpoint, lost: (reason: string) => void) => Promise<ClientConnection>;

export interface LinkEvents {
  dialing(): void;
  connected(link: Link): void;
  /** Called when a connection attempt fails. */
  failed(link: Link): void;
  disconnected(link: Link, reason: string): void;
}

/** Tells members that this client resumes its watches. Reads and writes go without it, because each header costs time. */
const agentHeaders = (path: string): Header[] =>
  path.startsWith('/etcdserverpb.KV/') ? [] : [{ name: 'user-agent', value: `quorate-client/${productVersion}` }];

/** Other endpoints are tried if connecting takes longer than this. */
const dialHeadStartMs = 250;
/** A link counts as renewing leases for this long after `Failover` last saw a keep-alive stream on it. */
const renewingMsMax = 1_000;
/** The number of tokens whose headers are cached. A client uses one at a time, but a proxy uses many. */
const tokensMax = 100;

/** Matches the errors from a TLS handshake with a server that does not speak TLS. */
const handshakeErrors = /disconnected before secure TLS|does not look like a TLS handshake/;

export class Link {
  connection: ClientConnection | undefined;
  readonly health = new Health();
  isPreferred = false;
  /** Why there is no connection. */
  error = '';
  /** When the member last responded to a caller's request, and when it last sent data, such as events, on a stream. */
  respondedMs = 0;
  streamedMs = 0;
  lastRenewingMs = Number.NEGATIVE_INFINITY;
  #isDialing = false;
  #dialedMs = Number.NEGATIVE_INFINITY;
  #nextDialMs = Number.NEGATIVE_INFINITY;
  #failures = 0;
  #isRemoved = false;
  /** The cache of `headOf`, indexed by token, then by the leader and timeout options, then by path. */
  readonly #heads = new Map<string, readonly Map<string, CallHead>[]>();

  constructor(
    readonly endpoint: Endpoint,
    readonly connect: Connect,
    readonly events: LinkEvents,
  ) {}

  /** Explains why there is no connection, with a hint if the endpoint may need `http` instead of `https`. */
  get errorText(): string {
    const { error, endpoint } = this;
    if (!endpoint.isSecure) return error || 'no answer';
    // A member accepts connections before it has found a leader, but does not read from them.
    if (error === '')
      return 'no answer; the member may be waiting for a leader, or the server may not speak TLS: try http://';
    return handshakeErrors.test(error) ? `${error}; the server may not speak TLS: try http://` : error;
  }

  /** Whether calls can start. A failed connection accepts none, but remains until its socket is closed. */
  get isOpen(): boolean {
    return this.connection?.http2.open === true;
  }

  /** Whether a connection attempt is in progress and started less than `dialHeadStartMs` ago. */
  isDialRecent(nowMs: number): boolean {
    return this.#isDialing && nowMs - this.#dialedMs < dialHeadStartMs;
  }

  canDial(nowMs: number): boolean {
    return this.connection === undefined && !this.#isDialing && nowMs >= this.#nextDialMs;
  }

  /** Whether this link may connect soon, in which case calls wait for it instead of using an unhealthy member. */
  mayConnectSoon(nowMs: number): boolean {
    return this.isDialRecent(nowMs) || this.canDial(nowMs);
  }

  dial(nowMs: number): void {
    this.#isDialing = true;
    this.#dialedMs = nowMs;
    this.events.dialing();
    const lost = (reason: string) => this.#lost(connection, reason);
    let connection: ClientConnection | undefined;
    this.connect(this.endpoint, lost).then(
      (dialed) => {
        connection = dialed;
        this.#isDialing = false;
        // The endpoint may have been removed, or the connection closed, while the dial was completing.
        if (this.#isRemoved) dialed.drain();
        else if (dialed.http2.open) this.#connected(dialed);
        else this.#failed(dialed.http2.failure);
      },
      (cause: unknown) => {
        this.#isDialing = false;
        this.#failed(cause instanceof Error && !(cause instanceof EtcdError) ? dialErrorText(cause) : errorText(cause));
      },
    );
  }

  #connected(connection: ClientConnection): void {
    // Keep the old connection if it acknowledged its ping while the new one was being dialed.
    if (this.isOpen && this.connection?.http2.pingSentMs === -1) return connection.drain();
    this.#dropUnresponsive();
    this.connection = connection;
    this.#failures = 0;
    this.events.connected(this);
  }

  #failed(error: string): void {
    this.error = error;
    this.#nextDialMs = performance.now() + backoffMs(this.#failures++);
    this.events.failed(this);
  }

  /** Handles a lost connection. The first attempt to reconnect needs no backoff. */
  #lost(connection: ClientConnection | undefined, reason: string): void {
    if (connection === undefined || this.connection !== connection) return;
    this.connection = undefined;
    this.error = reason;
    this.events.disconnected(this, reason);
  }

  /** When the member last sent anything but window updates. */
  get lastReceivedMs(): number {
    return this.connection?.http2.lastReceivedMs ?? 0;
  }

  /** How long the outstanding ping has waited, or 0 if there is none. */
  pingWaitMs(nowMs: number): number {
    const pingedMs = this.connection?.http2.pingSentMs ?? -1;
    return pingedMs < 0 ? 0 : nowMs - pingedMs;
  }

  /**
   * Drops a connection that has not acknowledged a ping. If leases are still being renewed on it, it may only be slow,
   * so it is kept until a new connection is established.
   */
  checkPing(timeoutMs: number, nowMs: number): void {
    if (!this.isOpen || this.pingWaitMs(nowMs) < timeoutMs) return;
    if (nowMs - this.lastRenewingMs > renewingMsMax) this.#dropUnresponsive();
    else if (!this.#isDialing && nowMs >= this.#nextDialMs) this.dial(nowMs);
  }

  #dropUnresponsive(): void {
    const { connection } = this;
    connection?.http2.fail(errorCode.noError, pingTimeoutReason);
    this.#lost(connection, pingTimeoutReason);
  }

  /** Stops using this endpoint. Open calls are allowed to finish. */
  drain(): void {
    const { connection } = this;
    this.#isRemoved = true;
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
        ...agentHeaders(path),
      ];
      head = new CallHead(path, authority, { scheme: isSecure ? 'https' : 'http', metadata, timeoutMs });
      heads.set(path, head);
    }
    return head;
  }

  /** Returns `head` plus the caller's headers. The result is not cached, because they may differ for each call. */
  headWith({ path, headers, timeoutMs }: CallHead, added: readonly Header[]): CallHead {
    const { authority, isSecure } = this.endpoint;
    const builtIn = headers.filter(({ name }) => name === 'token' || name === 'hasleader');
    return new CallHead(path, authority, {
      scheme: isSecure ? 'https' : 'http',
      metadata: [...builtIn, ...(added.some(({ name }) => name === 'user-agent') ? [] : agentHeaders(path)), ...added],
      timeoutMs,
    });
  }

  #headsOf(token: string): readonly Map<string, CallHead>[] {
    let heads = this.#heads.get(token);
    if (heads !== undefined) return heads;
    if (this.#heads.size >= tokensMax) this.#heads.clear();
    heads = newHeadCache();
    this.#heads.set(token, heads);
    return heads;
  }
}

const newHeadCache = (): readonly Map<string, CallHead>[] => Array.from({ length: 4 }, () => new Map());
