/**
 * etcd's proxy for the v2 API: it runs on a machine without a member, and forwards HTTP requests to the members of a
 * cluster. It tracks membership changes.
 *
 *     const proxy = new HttpProxy({ peerUrls, file, ... });
 *     await proxy.refresh();
 *     listener.serve({ http1: new Http1Server(proxy.serve, limits, turn) });
 *     ...
 *     proxy.close();
 */
import { randomInt, randomUUID } from 'node:crypto';
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import { jsonText } from '../../base/text/json.js';
import { timerDelayMs } from '../../base/timers/timer-limit.js';
import { type AccessRules, withAccess, withPageCheck } from '../../http/access.js';
import { bodiless, type Serve } from '../../http/exchange.js';
import { textType } from '../../http/message.js';
import type { Family } from '../../http/metrics/metrics-text.js';
import { scrapeHandler } from '../../http/metrics/scrape.js';
import { onlyGet, router } from '../../http/router.js';
import { PeerHttp } from '../../net/peers/peer-http.js';
import { fetchMembers, membersTimeoutMs } from '../../net/running-cluster.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import type { AttemptTimeouts } from './attempt.js';
import type { ClusterFile } from './cluster-file.js';
import { ProxyCounts } from './counts.js';
import { forwarding } from './forwarding.js';
import { Upstreams } from './upstreams.js';

export interface HttpProxyOptions {
  /** The peer URLs to try first. */
  readonly peerUrls: readonly string[];
  readonly file: ClusterFile;
  /** TLS settings for dialing peer URLs and client URLs. */
  readonly dialing: { readonly peers: SecureDialing; readonly clients: SecureDialing };
  readonly timeouts: AttemptTimeouts;
  /** The timeout for connecting to a peer. If it is 0 or absent, only the overall request timeout applies. */
  readonly peerDialMs?: number;
  /** How long to skip a member after it fails. */
  readonly failureWaitMs: number;
  readonly refreshMs: number;
  /** Only GET is forwarded. */
  readonly isReadonly: boolean;
  readonly rules: AccessRules;
  /** Metrics of the process. */
  readonly families: () => readonly Family[];
  readonly log: Logger;
}

/** The longest refresh interval while the proxy knows no members. */
const quickRefreshMs = 1000;
const slowRefreshMs = 30_000;
const refreshMsMin = 100;

export class HttpProxy {
  readonly serve: Serve;
  readonly #options: HttpProxyOptions;
  readonly #upstreams: Upstreams;
  readonly #http: PeerHttp;
  #peerUrls: readonly string[];
  #refreshTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: HttpProxyOptions) {
    this.#options = options;
    this.#peerUrls = options.peerUrls;
    this.#upstreams = new Upstreams(options.failureWaitMs, randomInt(2 ** 32));
    this.#http = new PeerHttp(options.dialing.clients);
    this.serve = this.#routes();
  }

  /** Fetches the member list now, and periodically from then on. */
  async refresh(): Promise<void> {
    const { dialing, refreshMs, peerDialMs, log } = this.#options;
    const dialTimeoutMs = peerDialMs ? timerDelayMs(peerDialMs) : undefined;
    const options = { timeoutMs: membersTimeoutMs, dialTimeoutMs, dialing: dialing.peers };
    const result = await fetchMembers(this.#peerUrls, options, log);
    if (this.#isClosed) return;
    if (result.ok) {
      const { members } = result.value;
      this.#updatePeerUrls([...new Set(members.flatMap(({ peerUrls }) => peerUrls))].sort());
      this.#upstreams.replace([...new Set(members.flatMap(({ clientUrls }) => clientUrls))]);
    } else {
      // Keep the known members. etcd forgets them, and rejects all requests until a peer responds again.
      log.warn('failed to get cluster from remote peers', { 'peer-urls': this.#peerUrls, error: result.why });
    }
    const needsQuickRefresh = refreshMs >= slowRefreshMs && this.#upstreams.available.length === 0;
    clearTimeout(this.#refreshTimer);
    this.#refreshTimer = setTimeout(
      () => void this.refresh(),
      needsQuickRefresh ? quickRefreshMs : timerDelayMs(Math.max(refreshMs, refreshMsMin)),
    );
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#refreshTimer);
    this.#http.close();
  }

  #updatePeerUrls(peerUrls: readonly string[]): void {
    const { file, log } = this.#options;
    const isNew = peerUrls.join() !== this.#peerUrls.join();
    if (isNew) log.info('proxy updated peer URLs', { from: this.#peerUrls, to: peerUrls });
    this.#peerUrls = peerUrls;
    try {
      if (isNew || file.read() === undefined) file.write(peerUrls);
    } catch (cause) {
      log.warn('proxy failed to write cluster file', { path: file.path, error: errorText(cause) });
    }
  }

  #routes(): Serve {
    const { timeouts, isReadonly, rules, families, log } = this.#options;
    const counts = new ProxyCounts();
    const name = `quorate-${randomUUID()}`;
    const forward = forwarding({ name, upstreams: this.#upstreams, http: this.#http, timeouts, counts, log });
    const configHandler = bodiless(
      onlyGet((_, respond) => {
        const body = `${jsonText({ endpoints: this.#upstreams.available })}\n`;
        respond({ status: 200, headers: { 'Content-Type': textType }, body });
      }),
    );
    const inner = router(
      new Map([
        ['/', forward],
        ['/v2/config/local/proxy', configHandler],
      ]),
    );
    // A proxy cannot tell whether the cluster has users.
    const state = { hasUsers: () => false, clientUrls: () => [] };
    const checked = withAccess(rules, state, log, inner);
    const all: Serve = (exchange) =>
      isReadonly && exchange.head.method !== 'GET' ? rejectWrite(exchange) : checked(exchange);
    const scrape = bodiless(scrapeHandler(() => [...counts.families(), ...families()], undefined));
    const metrics = withPageCheck(rules, state, log, scrape);
    return (exchange) => (exchange.head.path === '/metrics' ? metrics : all)(exchange);
  }
}

const rejectWrite = bodiless((_, respond) => respond({ status: 501, headers: {}, body: '' }));
