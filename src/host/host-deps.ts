/** Resources that live as long as the member, and outlast the servers that repairs and replacements recreate. */

import { randomBytes, randomUUID } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import type { CreateBackups } from '../backup/member/service.js';
import type { Logger } from '../base/logger.js';
import { connectionBytesOf, memoryPlanOf } from '../base/memory-plan.js';
import type { Counters } from '../base/metrics/counters.js';
import type { Io } from '../disk/io.js';
import { nodeIo } from '../disk/node-io.js';
import type { Identity, Storage } from '../disk/storage.js';
import type { LiveSettings } from '../member/config/live-settings.js';
import { createLimiters } from '../net/connection-limiter.js';
import { http1Limits } from '../net/http1/server.js';
import { type PeerEvents, streamTimeoutMsMin } from '../net/peers/peer-deps.js';
import { PeerTransport } from '../net/peers/transport.js';
import { SecureDialing } from '../net/tls/secure-dialing.js';
import { Turn } from '../net/turn.js';
import { liveSettingsOf } from '../server/server.js';
import { BcryptPasswords } from './bcrypt-passwords.js';
import type { Replacement } from './bootstrap/replacement/replacement.js';
import { certificatesExcludeUsers } from './credentials/member-certificates.js';
import type { DirectoryWatch } from './directory-watch.js';
import type { HostOptions } from './host-options.js';
import { Ports } from './ports.js';
import { fdLimit, ProcessWatch } from './process/process-stats.js';
import { trimMemory } from './process/trim.js';

/** The connections' budget shrinks as the data grows, and new keys can fill the memory within 3 s. */
const memoryPollMs = 250;

type Preloaded = Pick<HostDeps, 'log' | 'counters' | 'createBackups' | 'replacement'>;

export class HostDeps {
  readonly log: Logger;
  readonly counters: Counters;
  readonly liveSettings: LiveSettings;
  readonly createBackups: CreateBackups | undefined;
  readonly replacement: Replacement | undefined;
  readonly turn = new Turn();
  readonly dialing: SecureDialing;
  readonly ports: Ports;
  readonly passwords: BcryptPasswords;
  readonly processWatch: ProcessWatch;
  /** The currently open storage. Its files count against the file descriptor limit. */
  storage: Storage | undefined;
  /** Set once the data directory is locked. `close` leaves it running, because the storage closes later. */
  directoryWatch: DirectoryWatch | undefined;
  readonly #options: HostOptions;
  readonly #memoryTimer: NodeJS.Timeout;
  readonly #processId = randomUUID();
  readonly #proofSecret = randomBytes(32);
  #closing: Promise<void> | undefined;

  constructor(options: HostOptions, { log, counters, createBackups, replacement }: Preloaded) {
    const { member, urls, reusePort = false, isBackground = false } = options;
    const { turn } = this;
    this.#options = options;
    this.log = log;
    this.counters = counters;
    this.liveSettings = liveSettingsOf(options, log);
    this.createBackups = createBackups;
    this.replacement = replacement;
    const { enforceMemoryLimit, ...limiters } = createLimiters({
      limit: fdLimit(),
      files: () => this.storage?.openFiles ?? 0,
      memoryLimitBytes: options.memoryLimitBytes ?? (() => member.memoryLimitBytes),
      memoryBytes: () => this.#connectionBytes(),
      isSecure: [...urls.listenClientUrls, ...urls.listenClientHttpUrls].some((url) => /^(https|unixs):/.test(url)),
      counters: counters.client,
      log,
      nowMs: () => performance.now(),
    });
    let hasClosed = false;
    this.#memoryTimer = setInterval(() => {
      // The data cannot use the small gaps that the connections closed last time have left.
      if (hasClosed) trimMemory();
      hasClosed = enforceMemoryLimit();
    }, memoryPollMs).unref();
    this.dialing = new SecureDialing(options.tls.peer ?? {}, log, options.localAddress);
    const limits = http1Limits(member.maxRequestBytes);
    this.ports = new Ports({ log, turn, limits, reusePort, isBackground, ...limiters });
    this.passwords = new BcryptPasswords(options.bcryptCost, () => turn.begin(), memoryPlanOf(member).passwordThreads);
    this.processWatch = new ProcessWatch({
      clientConnections: () => limiters.clients.count,
      waitingPasswords: () => this.passwords.pendingCount,
    });
  }

  #connectionBytes(): number {
    const { member, memoryLimitBytes } = this.#options;
    const plan = memoryPlanOf({ memoryLimitBytes: memoryLimitBytes?.() ?? member.memoryLimitBytes });
    // The reported budget excludes the memory that watchers have borrowed, and is 0 until first measured.
    const { stateBytes, stateBudgetBytes } = this.counters.server;
    const borrowedBytes = stateBudgetBytes > 0 ? Math.max(0, plan.stateBytes - stateBudgetBytes) : 0;
    return connectionBytesOf(plan, stateBytes + borrowedBytes);
  }

  /** File access for the data directory. */
  get io(): Io {
    return this.directoryWatch?.guard.io ?? nodeIo;
  }

  connect({ memberId, clusterId }: Identity, events: PeerEvents): PeerTransport {
    const { urls, member, peerTimeouts, snapshotBytesPerSecond, tls, allowUnprovenPeers } = this.#options;
    return new PeerTransport({
      memberId,
      clusterId,
      processId: this.#processId,
      proofSecret: this.#proofSecret,
      allowsUnproven: allowUnprovenPeers,
      certificatesExcludeUsers: certificatesExcludeUsers(tls),
      peerUrls: urls.advertisePeerUrls,
      leaderPriority: member.leaderPriority,
      dialTimeoutMs: 1000 + member.electionMs,
      timeouts: peerTimeouts ?? { readMs: streamTimeoutMsMin, writeMs: streamTimeoutMsMin },
      snapshotBytesPerSecond,
      readReplica: member.readReplica,
      log: this.log,
      counters: this.counters.peers,
      dialing: this.dialing,
      turn: this.turn,
      events,
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    clearInterval(this.#memoryTimer);
    this.processWatch.close();
    await this.passwords.close();
    await this.ports.close();
  }
}
