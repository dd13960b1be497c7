/**
 * etcd's TCP gateway: a fixed address for a cluster whose members may change. It forwards connections and does not look
 * into them, so TLS, gRPC and HTTP pass through it. Members that do not serve are tried last: see `member-check.ts`.
 *
 *     const gateway = await TcpGateway.listen({ address, endpoints, dialing, ... });
 *     await gateway.setEndpoints(others);    // at any time; open connections stay
 *     ...
 *     await gateway.close();
 */
import { randomInt } from 'node:crypto';
import type { Server, Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import { ClientCounters } from '../../base/metrics/counters.js';
import { printDuration } from '../../base/text/go-text.js';
import { timerDelayMs } from '../../base/timers/timer-limit.js';
import type { NetAddress } from '../../net/address.js';
import { bind } from '../../net/bind.js';
import { type ConnectionLimiter, createLimiters } from '../../net/connection-limiter.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { Dialer } from './dialer.js';
import { Link } from './link.js';
import { MemberCheck, protocolOf } from './member-check.js';
import { OwnAddress } from './own-address.js';
import { type Endpoint, type Remote, Remotes } from './remotes.js';

export interface TcpGatewayOptions {
  readonly address: NetAddress;
  readonly endpoints: readonly Endpoint[];
  /** Verifies the certificates of endpoints that require verification. */
  readonly dialing: SecureDialing;
  /** How long to wait before retrying a failed endpoint. */
  readonly retryDelayMs: number;
  readonly dialTimeoutMs?: number;
  /** How long to wait for a client's first bytes, and then for the check of a member. */
  readonly checkMs?: number;
  /** Number of file descriptors that the process may open. 0 if unknown. */
  readonly descriptorsMax?: number;
  /** Returns the memory limit for all connections. */
  readonly connectionBytes?: () => number;
  /** Returns the memory limit of the process. */
  readonly memoryLimitBytes?: () => number;
  readonly log: Logger;
}

const dialTimeoutMsDefault = 5000;
const checkMsDefault = 500;
/** At shutdown, a connection is closed after being idle for this long, or when the grace period ends. */
const idleMsDefault = 200;
const graceMs = 5000;

/**
 * Whether the client closed without sending data, as health probes do. It then gets no upstream connection. Otherwise
 * two gateways that forward to each other would keep opening connections forever.
 */
const hasLeft = (client: Socket): boolean => client.destroyed || (client.readableEnded && client.bytesRead === 0);

export class TcpGateway {
  readonly ownAddress: OwnAddress;
  readonly #remotes = new Remotes((bound) => randomInt(bound));
  readonly #dialer: Dialer;
  readonly #check: MemberCheck;
  readonly #options: TcpGatewayOptions;
  readonly #connections: ConnectionLimiter;
  readonly #links = new Set<Link>();
  readonly #server: Server;
  readonly #retryTimer: NodeJS.Timeout;

  /** Resolves once the gateway is listening. Rejects with Go's error message. */
  static async listen(options: TcpGatewayOptions): Promise<TcpGateway> {
    const accepted = (socket: Socket) => void gateway.#serve(socket);
    const { server, address } = await bind(options.address, accepted, { allowHalfOpen: true });
    let gateway: TcpGateway;
    try {
      gateway = new TcpGateway(options, server, address);
      return gateway;
    } catch (cause) {
      server.close();
      throw cause;
    }
  }

  private constructor(options: TcpGatewayOptions, server: Server, { host, port }: NetAddress) {
    const { dialing, dialTimeoutMs: timeoutMs = dialTimeoutMsDefault, descriptorsMax: limit = 0, log } = options;
    this.ownAddress = new OwnAddress(host, port);
    this.#dialer = new Dialer({ ownAddress: this.ownAddress, dialing, timeoutMs });
    this.#check = new MemberCheck(this.#dialer, options.checkMs ?? checkMsDefault, ({ address }, isServing) => {
      if (isServing) log.info('the endpoint serves clients again', { address });
      else log.warn('the endpoint does not serve clients; preferring the others', { address });
    });
    this.#options = options;
    this.#server = server;
    this.#connections = createLimiters({
      limit,
      // Each client connection also needs an upstream connection.
      files: () => this.#connections.count,
      memoryLimitBytes: options.memoryLimitBytes,
      memoryBytes: options.connectionBytes,
      counters: new ClientCounters(),
      log,
      nowMs: () => performance.now(),
    }).clients;
    this.#remotes.replace(options.endpoints);
    this.#retryTimer = setInterval(() => void this.probeInactive(), timerDelayMs(options.retryDelayMs));
  }

  get endpoints(): readonly string[] {
    return this.#remotes.all.map(({ address }) => address);
  }

  /** Replaces the endpoints. Resolves when those that require verification have been probed. */
  async setEndpoints(endpoints: readonly Endpoint[]): Promise<void> {
    this.#remotes.replace(endpoints);
    await this.probeInactive();
  }

  async probeInactive(): Promise<void> {
    const inactive = this.#remotes.all.filter((remote) => remote.isInactive);
    await Promise.all(
      inactive.map(async (remote) => {
        const cause = await this.#probe(remote);
        const msg = 'failed to activate endpoint (stay inactive for another interval)';
        if (cause !== undefined) this.#options.log.warn(msg, this.#fieldsOf(remote, cause));
      }),
    );
  }

  /** Stops accepting connections, and closes the open ones, between requests where possible. */
  async close(idleMs = idleMsDefault): Promise<void> {
    clearInterval(this.#retryTimer);
    this.#server.close();
    for (let restMs = graceMs; restMs > 0 && this.#links.size > 0; restMs -= idleMs) {
      for (const link of this.#links) link.endIfIdle();
      await sleep(idleMs);
    }
    for (const link of this.#links) link.end();
  }

  async #serve(client: Socket): Promise<void> {
    client.on('error', () => client.destroy());
    this.#connections.admit(client);
    // Wait two turns to notice a client that disconnects immediately.
    for (let turn = 0; turn < 2; turn++) await nextTurn();
    const server = await this.#connect(client);
    if (server === undefined) {
      client.destroy();
      return;
    }
    const link = new Link(client, server, () => this.#links.delete(link));
    this.#links.add(link);
  }

  /** Tries each endpoint once, and stops if the client disconnects. */
  async #connect(client: Socket): Promise<Socket | undefined> {
    const { checkMs = checkMsDefault } = this.#options;
    const protocol = this.#remotes.all.length > 1 ? await protocolOf(client, checkMs) : undefined;
    const tried = new Set<Remote>();
    const skipped: Remote[] = [];
    for (let remote = this.#remotes.pick(tried); remote !== undefined; remote = this.#remotes.pick(tried)) {
      tried.add(remote);
      if (hasLeft(client)) return undefined;
      if (remote.isInactive && (await this.#probe(remote)) !== undefined) continue;
      const isSkipped = protocol !== undefined && !(await this.#check.isServing(remote, protocol));
      if (isSkipped) skipped.push(remote);
      const server = isSkipped ? undefined : await this.#dial(remote, client);
      if (server !== undefined) return server;
    }
    for (const remote of skipped) {
      const server = await this.#dial(remote, client);
      if (server !== undefined) return server;
    }
    return undefined;
  }

  async #dial(remote: Remote, client: Socket): Promise<Socket | undefined> {
    try {
      return hasLeft(client) ? undefined : await this.#dialer.dial(remote.endpoint, client);
    } catch (cause) {
      if (!client.destroyed) this.#deactivate(remote, cause);
      return undefined;
    }
  }

  #deactivate(remote: Remote, cause: unknown): void {
    // A concurrent connection may have marked it inactive already.
    if (remote.isInactive) return;
    remote.isInactive = true;
    this.#options.log.warn('deactivated endpoint', this.#fieldsOf(remote, cause));
  }

  /** Reactivates an endpoint if it responds. Otherwise resolves to the error. */
  async #probe(remote: Remote): Promise<unknown> {
    try {
      await this.#dialer.probe(remote.endpoint);
      if (remote.isInactive) this.#options.log.info('activated', { address: remote.address });
      remote.isInactive = false;
      return undefined;
    } catch (cause) {
      return cause;
    }
  }

  #fieldsOf({ address }: Remote, cause: unknown) {
    return { address, interval: printDuration(this.#options.retryDelayMs), error: errorText(cause) };
  }
}
