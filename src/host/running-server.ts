/** One server on this machine, from its creation until it stops or halts. See `host.ts` for the startup sequence. */

import { randomInt } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupService } from '../backup/member/service.js';
import type { Storage } from '../disk/storage.js';
import type { Receiver, Serve } from '../http/exchange.js';
import { withForwardedUser } from '../http/forwarded-user.js';
import { requestKindOf } from '../http/members-only.js';
import { emptyAdmissionRecord } from '../member/peers/peer-admission.js';
import type { World } from '../member/ports/world.js';
import type { Http1Exchange } from '../net/http1/exchange.js';
import { http1Limits } from '../net/http1/server.js';
import { inflaters } from '../net/inflate.js';
import type { PeerEvents } from '../net/peers/peer-deps.js';
import type { PeerTransport } from '../net/peers/transport.js';
import type { LifecycleLink } from '../repair/lifecycle/link.js';
import { Server } from '../server/server.js';
import { isAuthEnabled } from '../v2/users.js';
import type { CallerWatch } from './bootstrap/caller-watch.js';
import type { StartDriver, StartState } from './bootstrap/start-driver.js';
import { watchCertificates } from './credentials/certificate-watch.js';
import { watchPeerTrust } from './credentials/peer-trust.js';
import type { HostDeps } from './host-deps.js';
import type { HostOptions } from './host-options.js';
import { LifecycleLog } from './logging/lifecycle-log.js';
import { Loop } from './loop.js';
import { closeStorage, snapshotStoreOf, startStorageTasks } from './server-storage.js';
import { ThreadClock } from './thread-clock.js';

/** The grace period for in-flight calls at shutdown. */
const closeGraceMs = 5000;
/** The time allowed for sending errors to calls that are still unfinished at shutdown. */
const errorGraceMs = 200;
/** The time allowed for the last messages of a halted server, which are written at the end of the turn. */
const flushDelayMs = 5;

interface OpenedStorage {
  readonly storage: Storage;
  readonly startState: StartState;
  readonly link: LifecycleLink;
  readonly driver: Pick<StartDriver, 'watchCallers' | 'onDisplaced'>;
}

export class RunningServer {
  readonly server: Server;
  readonly #clock = new ThreadClock();
  readonly #options: HostOptions;
  readonly #deps: HostDeps;
  readonly #opened: OpenedStorage;
  readonly #lifecycleLog: LifecycleLog;
  readonly #peers: PeerTransport;
  readonly #peerRoutes: Serve;
  #hasCaughtUp = false;
  #loop: Loop | undefined;
  #backups: BackupService | undefined;
  #callers: CallerWatch | undefined;

  constructor(options: HostOptions, deps: HostDeps, opened: OpenedStorage) {
    const { storage, startState } = opened;
    this.#options = options;
    this.#deps = deps;
    this.#opened = opened;
    this.#lifecycleLog = new LifecycleLog(deps.log, options.member.name, options.urls);
    this.#lifecycleLog.opened(storage.identity, startState.recovered, options.forceNewCluster === true);
    this.#peers = deps.connect(storage.identity, this.#peerEvents());
    try {
      this.server = this.#createServer();
    } catch (cause) {
      this.disconnect();
      throw cause;
    }
    this.#peerRoutes = withForwardedUser(
      (headers, done) => this.#peers.verifySender(headers, done),
      this.server.http.peer,
    );
    this.#checkUsers();
    storage.onPersisted((batches) => {
      this.server.persisted(batches);
      deps.turn.begin();
    });
  }

  /** Starts the timers and the peer port. */
  begin(): void {
    const { server } = this;
    const { turn, ports, createBackups } = this.#deps;
    const { storage, link } = this.#opened;
    this.#loop = new Loop(turn, server, this.#clock, this.#options.member.heartbeatMs);
    // After the loop's own callback, which applies the turn's entries.
    turn.onEnd(this.#checkUsers);
    if (this.#options.isBackground === true) this.#loop.unref();
    this.#backups = createBackups?.(server.assembled, turn);
    if (this.#backups !== undefined) storage.holdLog?.(this.#backups.holdsLog);
    const { store, members } = server.assembled;
    this.#lifecycleLog.restored(storage.identity, store.revision, members.version);
    this.#callers = this.#opened.driver.watchCallers(members, (cause) => this.#fail(cause));
    ports.servePeers((exchange) => {
      if (this.#callers?.admits(exchange.head) !== false) return this.servePeer(exchange);
      exchange.abort();
      return {};
    });
    this.#lifecycleLog.servingPeers(ports.peerAddresses);
    startStorageTasks(storage, server, link, { io: this.#deps.io, isEmbedded: this.#options.isEmbedded === true });
  }

  readonly servePeer = (exchange: Http1Exchange): Receiver => {
    const { mode, guard } = this.server.assembled;
    const hasV3Users = mode.current === 'running' && !guard.allowsAll;
    const peers = this.#peers;
    return peers.serve(exchange) ?? peers.guard(exchange, requestKindOf(exchange.head, hasV3Users), this.#peerRoutes);
  };

  #fail(cause: unknown): void {
    // Stopping closes the connection whose request is being served.
    queueMicrotask(() => this.#opened.link.report({ kind: 'end', reason: { kind: 'failed', cause } }));
  }

  serveClients(): void {
    const { ports } = this.#deps;
    this.#hasCaughtUp = true;
    this.server.assembled.events.onCaughtUp();
    this.#lifecycleLog.ready();
    this.#backups?.start();
    ports.serveMetrics(this.server.http.metrics);
    ports.serveClients(this.server);
    const hasHttpPort = ports.clientHttpAddresses.length > 0;
    this.#lifecycleLog.servingClients(ports.clientAddresses, hasHttpPort ? 'grpc' : 'grpc+http');
    this.#lifecycleLog.servingClients(ports.clientHttpAddresses, 'http');
  }

  /** Shuts down gracefully, and closes the ports. */
  async stop(transfersLeader: boolean): Promise<void> {
    const { server } = this;
    const { ports } = this.#deps;
    this.#lifecycleLog.closing();
    // Without a leader, most calls in flight would never complete.
    const leaderLost = new Promise<void>((resolve) => server.drain(resolve));
    await Promise.race([ports.closeClientPorts(closeGraceMs), leaderLost]);
    if (transfersLeader) await new Promise<void>((resolve) => server.transferLeadership(resolve));
    // The wait for watchers to catch up is over.
    server.gateway.drain();
    server.stop();
    await Promise.all([ports.closeClientPorts(errorGraceMs), this.#backups?.stop()]);
    this.#loop?.stop();
    this.disconnect();
    await Promise.all([this.#deps.close(), this.#callers?.stop()]);
    await closeStorage(this.#opened.storage, server);
    this.#lifecycleLog.closed();
  }

  /** Closes a halted server's files and peer connections. The ports stay open. */
  async release(): Promise<void> {
    await Promise.all([this.#backups?.stop(), this.#callers?.stop()]);
    this.#loop?.stop();
    await sleep(flushDelayMs);
    this.disconnect();
    await this.#opened.storage.close(undefined);
  }

  disconnect(): void {
    this.#deps.turn.offEnd(this.#checkUsers);
    this.#peers.stop();
  }

  readonly #checkUsers = (): void => this.#peers.setStoredUsers(this.#storedUsers(), this.#hasCaughtUp);

  /** Whether v3 or v2 has authentication. Undefined if the state cannot tell. */
  #storedUsers(): boolean | undefined {
    const { mode, guard, v2, member, members, node } = this.server.assembled;
    if (mode.current !== 'running') return undefined;
    if (!guard.allowsAll || isAuthEnabled(v2)) return true;
    if (v2.state === 'lost') return undefined;
    if (this.#hasCaughtUp) return false;
    // `auth enable` may be among the entries that a starting or joining member has yet to apply.
    const isComplete = members.member(member.memberId) !== undefined && member.applied >= node.raft.log.lastIndex();
    return isComplete ? false : undefined;
  }

  #createServer(): Server {
    const options = this.#options;
    const { ports, log, counters, liveSettings, passwords, processWatch } = this.#deps;
    const { storage, startState, link } = this.#opened;
    const { urls, member, tokens } = options;
    const clientUrls = member.clientUrls.map((url) => ports.clientUrls[urls.listenClientUrls.indexOf(url)] ?? url);
    return new Server(
      {
        ...options,
        member: { ...member, ...storage.identity, clientUrls },
        endpoints: {
          ...options.endpoints,
          certificates: watchCertificates(options.tls, urls, log),
          peerPortAcceptsClients: watchPeerTrust(options.tls, urls, log),
          advertisePeerUrls: urls.advertisePeerUrls,
        },
        grpc: { inflate: inflaters, ...options.grpc },
        hasHttpPorts: urls.listenClientHttpUrls.length > 0,
        bodyBytesMax: http1Limits(member.maxRequestBytes).bodyBytesMax,
      },
      {
        ...startState,
        world: this.#world(),
        link,
        log,
        counters,
        liveSettings,
        processView: processWatch,
        defragment: (done) => storage.defragment(done),
        tokens,
        passwords,
      },
    );
  }

  #world(): World {
    const [{ turn }, { storage }, peers] = [this.#deps, this.#opened, this.#peers];
    const guard = (done: () => void) => () => this.server.assembled.boundary.run(done);
    return {
      nowMs: () => performance.now(),
      busyMs: this.#clock.busyMs,
      wallMs: () => Date.now(),
      memoryLimitBytes: this.#options.memoryLimitBytes,
      random: (below) => randomInt(below),
      persist: storage.append,
      logFiles: storage.logFiles?.(() => turn.begin()),
      saveSnapshot: (snapshot, done, failed) => storage.saveSnapshot(snapshot, guard(done), failed),
      release: (index) => storage.release(index),
      send: (to, message) => peers.send(to, message),
      sendSnapshot: (to, message, dump, done) => peers.sendSnapshot(to, message, dump, done),
      cancelSnapshot: (to) => peers.cancelSnapshot(to),
      sampleReceivedSnapshot: (index, revision) => storage.sampleReceivedSnapshot?.(index, revision),
      hasReceivedSnapshot: (index) => storage.hasReceivedSnapshot?.(index) ?? true,
      loadIndex: () => storage.loadIndex(),
      restore(index, done) {
        storage.restore(index, () => {
          guard(done)();
          turn.begin();
        });
      },
      peers,
      values: storage.values,
    };
  }

  /** Returns the transport's callbacks. They can use `this.server`, because none fires before it is set. */
  #peerEvents(): PeerEvents {
    const { storage, link } = this.#opened;
    const { directory } = link;
    return {
      received: (message) => this.server.received(message),
      unreachable: (id) => this.server.assembled.loop.unreachable(id),
      removedByPeer: (peer) => this.server.assembled.permanentStop.onRemovalReported(peer),
      displaced: (peer) => this.#fail(this.#opened.driver.onDisplaced(storage.identity.memberId, peer)),
      ...snapshotStoreOf(storage, () => this.server, directory, this.#deps.io),
      exportFiles: () => storage.exportFiles?.((cause) => this.server.assembled.boundary.handleError(cause)),
      isRemoved: (id) => this.server.assembled.members.isRemoved(id),
      admissionRecord: directory?.identity?.admission ?? emptyAdmissionRecord,
      recordAdmission: (record) => {
        try {
          directory?.recordAdmission(record);
        } catch (cause) {
          this.#fail(cause);
        }
      },
    };
  }
}
