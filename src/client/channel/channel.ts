/**
 * Sends calls to any endpoint of a cluster, and handles retries, logins and timeouts.
 *
 *     const channel = new Channel({ endpoints: 'https://a:2379,https://b:2379', tls: { ca: 'ca.crt' } });
 *     const { kvs } = await channel.call(kvService.range, { key });
 *     channel.close();
 *
 * It connects with the first call, and does not keep the process alive between calls.
 */
import type { Init, Method } from '../../base/message-table.js';
import { checkMilliseconds } from '../../base/option-checks.js';
import { timerMsMax } from '../../base/timers/timer-limit.js';
import { clusterService } from '../../gen/api.js';
import { type ClientLimits, clientDefaults } from '../../wire/grpc/client.js';
import { keepaliveDefaults } from '../../wire/http2/keepalive.js';
import { encode } from '../../wire/proto/table-codec.js';
import type { Caller, CallOptions, Stream, StreamEvents } from '../caller.js';
import { Dialer } from '../connection.js';
import { DeferredStream } from '../deferred-stream.js';
import { clientClosed, EtcdError } from '../errors.js';
import { loggerOf } from '../log.js';
import type { Call, CallSettings } from './call.js';
import { Credentials } from './credentials.js';
import { Dispatcher } from './dispatcher.js';
import { type Endpoint, endpointsOf } from './endpoint.js';
import { type CallHeaders, callHeadersCallback, headersOf } from './headers.js';
import { Links } from './links.js';
import { type MethodTraits, needsLeader, traitsOf } from './method-traits.js';
import { Monitor } from './monitor.js';
import { type ClientChannelOptions, channelDefaults, checkDurations } from './options.js';
import { SrvSource } from './srv-source.js';
import { StreamCall } from './stream-call.js';
import { TlsSource } from './tls-source.js';
import { UnaryCall } from './unary-call.js';

const keepaliveMsMin = 10_000;
/** While calls are open, an idle connection is first pinged after this long, to detect a dead server quickly. */
const idlePingMs = 2_000;
const noOptions: CallOptions = {};

export class Channel implements Caller, Disposable {
  /** Tracks the connection state and emits the client's events. */
  readonly monitor = new Monitor();
  /** The default timeout of a call. */
  readonly requestTimeoutMs: number;
  readonly #options: ClientChannelOptions;
  readonly #dialer = new Dialer(undefined, false);
  readonly #tls: TlsSource;
  readonly #requiresTls: boolean;
  readonly #limits: Partial<ClientLimits>;
  readonly #links: Links;
  readonly #dispatcher: Dispatcher;
  /** The endpoints that were configured, or discovered through DNS. */
  #configured: readonly Endpoint[] = [];
  #syncTimer: NodeJS.Timeout | undefined;

  /** Throws if an endpoint or a duration is invalid, or if a certificate cannot be read. */
  constructor(options: ClientChannelOptions = {}, limits: Partial<ClientLimits> = {}, tls?: TlsSource) {
    checkDurations(options);
    this.#options = options;
    this.requestTimeoutMs = options.requestTimeoutMs ?? channelDefaults.requestTimeoutMs;
    this.#tls = tls ?? new TlsSource(options);
    this.#requiresTls = options.requiresTls ?? (options.tls !== undefined && hasCredentials(options));
    if (typeof options.headers !== 'function') headersOf(options.headers);
    this.#limits = { ...clientDefaults, ...limits, keepalive: keepaliveOf(options) };
    this.#links = new Links((endpoint, lost) => this.dial(endpoint, lost), {
      dialing: () => this.monitor.dialing(),
      connected: (link) => this.#dispatcher.connected(link),
      failed: (link) => this.#dispatcher.dialFailed(link),
      disconnected: (link, reason) => this.#dispatcher.disconnected(link, reason),
    });
    this.#dispatcher = new Dispatcher({
      defaultTimeoutMs: this.requestTimeoutMs,
      dialTimeoutMs: options.dialTimeoutMs ?? channelDefaults.dialTimeoutMs,
      links: this.#links,
      credentials: new Credentials(options),
      monitor: this.monitor,
      detectsHistoryReset: options.detectsHistoryReset === true,
      headers: () => this.#headersOf(undefined),
      tick: (nowMs) => {
        if (options.keepaliveTimeoutMs === undefined) this.#links.checkPings(channelDefaults.keepaliveTimeoutMs, nowMs);
        this.#dialer.tick(nowMs);
      },
      resume: (nowMs) => this.#dialer.resume(nowMs),
    });
    this.#findEndpoints(options);
    const { syncIntervalMs = 0 } = options;
    if (syncIntervalMs > 0)
      this.#syncTimer = setInterval(() => this.#autoSync(), Math.min(syncIntervalMs, timerMsMax)).unref();
  }

  #findEndpoints({ endpoints, prefer = [], order, srv, srvName = '', dns }: ClientChannelOptions): void {
    const ordered = (list: readonly Endpoint[]) => (order === 'given' ? list : shuffled(list));
    if (prefer.length > 0) this.#links.prefer(ordered(this.#endpointsOf(prefer)));
    if (srv !== undefined) {
      this.#links.source = new SrvSource({ domain: srv, suffix: srvName, dns }, (urls) => this.#useDiscovered(urls));
      if (endpoints === undefined || endpoints.length === 0) return;
    }
    this.#configured = this.#endpointsOf(endpoints ?? channelDefaults.endpoints);
    this.#links.replace(ordered(this.#configured));
  }

  #useDiscovered(urls: readonly string[]): void {
    const encrypted = urls.filter((url) => !isPlaintext(url));
    // If nothing is left, let `useEndpoints` explain why.
    this.useEndpoints(this.#requiresTls && encrypted.length > 0 ? encrypted : urls);
  }

  /** The URLs of the endpoints that are used. */
  get endpoints(): readonly string[] {
    return this.#links.all.map(({ endpoint }) => endpoint.url);
  }

  /** The URL of the endpoint that reads and streams are currently routed to. */
  get currentEndpoint(): string | undefined {
    return this.#dispatcher.currentLink?.endpoint.url;
  }

  /**
   * Returns a channel with the same options, and with connections of its own. It prefers `endpoint` while that is
   * healthy. It shares this channel's TLS state, so it presents the same certificate and trusts the same servers.
   */
  fork(endpoint: string | undefined, limits: Partial<ClientLimits>): Channel {
    const { srv, syncIntervalMs, ...options } = this.#options;
    const prefer = endpoint === undefined ? {} : { prefer: [endpoint] };
    return new Channel({ ...options, endpoints: this.endpoints, ...prefer }, limits, this.#tls);
  }

  /** Replaces the endpoint list. Open streams are not affected. */
  useEndpoints(endpoints: string | readonly string[]): void {
    this.#configured = this.#endpointsOf(endpoints);
    this.#links.replace(this.#configured);
  }

  /**
   * Fetches the member list and adds the members' client URLs to the endpoints. The configured endpoints are kept,
   * because the advertised URLs may be unreachable from here.
   */
  async sync(options?: CallOptions): Promise<void> {
    const { members } = await this.call(clusterService.memberList, { linearizable: true }, options);
    const serving = members.filter(({ name, isLearner }) => name !== '' && !isLearner);
    const configured = this.#configured.map(({ url }) => url);
    // A member may also advertise a URL without TLS. Credentials must not reach it unless the user chose such a URL.
    const staysEncrypted =
      this.#requiresTls || (hasCredentials(this.#options) && this.#configured.every((it) => it.isSecure));
    const advertised = serving.flatMap(({ clientURLs }) => clientURLs);
    const urls = [...advertised.filter((url) => !(staysEncrypted && isPlaintext(url))), ...configured];
    const [before, endpoints] = [this.endpoints.join(), this.#endpointsOf(urls)];
    this.#links.replace(endpoints);
    if (this.endpoints.join() !== before)
      loggerOf(this.#options.log).info('synced endpoints', { endpoints: this.endpoints });
  }

  async #autoSync(): Promise<void> {
    const log = loggerOf(this.#options.log);
    await this.sync().catch((cause: Error) => log.info('Auto sync endpoints failed.', { error: cause.message }));
  }

  #endpointsOf(urls: string | readonly string[]): readonly Endpoint[] {
    const endpoints = endpointsOf(urls, this.#options.tls !== undefined);
    const plaintext = this.#requiresTls && endpoints.find(({ url }) => isPlaintext(url));
    if (plaintext)
      throw new TypeError(
        `${plaintext.url} would ignore the TLS settings, and send everything unencrypted: use https://, or remove the settings`,
      );
    return endpoints;
  }

  /** Opens every connection of this channel. No call is sent on a connection before this resolves. */
  protected async dial({ addr, isSecure, serverName }: Endpoint, onGone: (reason: string) => void) {
    const tls = isSecure && (await this.#tls.to(this.#options.serverName ?? serverName));
    if (this.monitor.state === 'closed') throw clientClosed();
    return this.#dialer.dial({
      ...addr,
      ...(tls && { tls }),
      dialTimeoutMs: Math.min(this.#options.dialTimeoutMs ?? channelDefaults.dialTimeoutMs, timerMsMax),
      limits: this.#limits,
      isBackground: true,
      onGone,
    });
  }

  call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options: CallOptions = noOptions,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      options.signal?.throwIfAborted();
      const traits = traitsOf(method.path);
      const settings = this.#settingsOf(traits, options, needsLeader(traits, request as object));
      const message = encode(method.request, request);
      this.#dispatcher.submit(new UnaryCall(this.#dispatcher, settings, message, method.response, resolve, reject));
    });
  }

  open<Request, Response>(
    method: Method<Request, Response>,
    events: StreamEvents<Response>,
    options: CallOptions = noOptions,
  ): Stream<Request> {
    options.signal?.throwIfAborted();
    const traits = traitsOf(method.path);
    let settings: CallSettings;
    try {
      settings = this.#settingsOf(traits, { ...options, timeoutMs: options.timeoutMs ?? 0 }, !traits.isLocal);
    } catch (cause) {
      // Report the error on the stream. Watches and leases call this from timers, where a throw would crash.
      if (!(cause instanceof EtcdError)) throw cause;
      const failed = new DeferredStream<Request, Response>(events);
      queueMicrotask(() => failed.abandon(cause));
      return failed;
    }
    const call = new StreamCall(this.#dispatcher, settings, method, events);
    this.#dispatcher.submit(call);
    return call;
  }

  /** Submits a custom `Call`. Proxies use this to forward messages without decoding them. */
  submit(path: string, options: CallOptions, make: (dispatcher: Dispatcher, settings: CallSettings) => Call): void {
    this.#dispatcher.submit(make(this.#dispatcher, this.#settingsOf(traitsOf(path), options, false)));
  }

  #settingsOf(traits: MethodTraits, options: CallOptions, needsLeaderByDefault: boolean): CallSettings {
    const { signal, endpoint, token, requireLeader = needsLeaderByDefault } = options;
    const { timeoutMs = traits.isLongRunning ? 0 : this.#dispatcher.defaultTimeoutMs } = options;
    checkMilliseconds('timeoutMs', timeoutMs);
    const link = endpoint === undefined ? undefined : this.#links.at(this.#endpointsOf(endpoint)[0] as Endpoint);
    return {
      traits,
      signal,
      token,
      timeoutMs,
      needsLeader: requireLeader,
      link,
      headers: this.#headersOf(options.headers),
    };
  }

  #headersOf(callHeaders: CallHeaders | undefined): CallSettings['headers'] {
    const { headers } = this.#options;
    if (headers === undefined && callHeaders === undefined) return undefined;
    const all = headersOf(typeof headers === 'function' ? callHeadersCallback(headers) : headers, callHeaders);
    return all.length === 0 ? undefined : all;
  }

  /**
   * Logs in now instead of at the first call, if the client has a user and a password. Rejects with `EtcdError` if the
   * login fails or times out.
   */
  logIn(timeoutMs?: number): Promise<void> {
    return this.#dispatcher.logIn(timeoutMs);
  }

  /** Ends all calls and streams at once. */
  close(): void {
    clearInterval(this.#syncTimer);
    this.#dispatcher.close();
    this.#dialer.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/** True for a URL whose traffic crosses the network unencrypted. That of a unix socket stays on the machine. */
const isPlaintext = (url: string) => /^http:/i.test(url);

const hasCredentials = ({ password, authToken, credentials }: ClientChannelOptions) =>
  Boolean(password || authToken || credentials);

/** Builds the keepalive settings. By default, `timeoutMs` is only an upper limit: see `Link.checkPing`. */
function keepaliveOf({ keepaliveTimeMs = 0, keepaliveTimeoutMs = keepaliveDefaults.timeoutMs }: ClientChannelOptions) {
  const intervalMs = Math.max(keepaliveTimeMs, keepaliveMsMin);
  return { ...keepaliveDefaults, intervalMs, idleMs: idlePingMs, timeoutMs: keepaliveTimeoutMs };
}

function shuffled<T>(items: readonly T[]): readonly T[] {
  return items
    .map((item) => ({ item, at: Math.random() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item);
}
