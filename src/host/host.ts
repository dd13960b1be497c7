/**
 * Runs a server on this machine, with real files, sockets and clocks.
 *
 * Startup follows etcd's order. Ports are bound first, so that a busy port stops the start before anything is written.
 * Then the log and the values are read. Then raft runs, and clients are served once the member has published itself. A
 * stop goes through these steps in reverse. A repair repeats all of them but the first (`supervised-host.ts`).
 */

import { randomInt } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import type { Tokens } from '../auth/tokens.js';
import type { BackupService, CreateBackups } from '../backup/member/service.js';
import type { Counters } from '../base/counters.js';
import { noMember } from '../base/ids.js';
import type { Logger } from '../base/logger.js';
import type { Identity, Storage } from '../disk/storage.js';
import type { LifecycleLink } from '../member/lifecycle/boundary.js';
import { isFromBackup } from '../member/log/recovered-log.js';
import type { MemberOptions } from '../member/options.js';
import type { RepairDirectory } from '../member/repair/directory.js';
import { memoryPlanOf } from '../member/resources/memory-plan.js';
import type { World } from '../member/world.js';
import { shareDescriptors } from '../net/connections.js';
import { http1Limits } from '../net/http1/server.js';
import { inflaters } from '../net/inflate.js';
import { type PeerEvents, type StreamTimeouts, streamTimeoutMsMin } from '../net/peers/peer-setup.js';
import { PeerTransport } from '../net/peers/transport.js';
import { SecureDialing } from '../net/tls/secure-dialing.js';
import { Turn } from '../net/turn.js';
import { Server, type ServerOptions } from '../server/server.js';
import { type HostBackup, loadBackups } from './backups.js';
import { BcryptPasswords } from './bcrypt-passwords.js';
import type { Bootstrap, BootstrapContext } from './bootstrap/bootstrap.js';
import { warnIfCopied } from './bootstrap/copied-directory.js';
import { answerWhileComparing } from './bootstrap/peer-states.js';
import { isEmpty, type StartState, startStateOf } from './bootstrap/start-state.js';
import { watchCertificates } from './credentials/certificate-watch.js';
import { LifecycleLog, type MemberUrls } from './logging/lifecycle-log.js';
import { Loop } from './loop.js';
import { type MemberTls, Ports } from './ports.js';
import { fdLimit, ProcessWatch } from './process/process-stats.js';
import { adviceFor } from './repair/damage-advice.js';
import { reportingFileIntake, reportingIntake } from './repair/repair-intake.js';
import { startScrub } from './repair/scrubbing.js';
import { type Run, superviseHost } from './supervised-host.js';

/** The grace period for in-flight calls at shutdown. */
const closeGraceMs = 5000;
/** The time allowed for sending errors to calls that are still unfinished at shutdown. */
const lastWordsMs = 200;
/** Interval at which the host polls for a condition. */
const pollMs = 5;

export interface HostOptions extends Omit<ServerOptions, 'member' | 'httpApart' | 'bodyBytesMax'> {
  readonly member: Omit<MemberOptions, 'memberId' | 'clusterId'>;
  readonly urls: MemberUrls;
  readonly tls: MemberTls;
  readonly counters: Counters;
  /** The present memory limit. Without it, `member.memoryLimitBytes` holds throughout. */
  readonly memoryLimitBytes?: (() => number) | undefined;
  /** The bcrypt cost, from 4 to 31. Each increment doubles the time of a password check. */
  readonly bcryptCost: number;
  /** Default: simple tokens. */
  readonly tokens?: Tokens | undefined;
  /** Feature gate SetMemberLocalAddr: the address that connections to other members come from. */
  readonly localAddress?: string | undefined;
  readonly peerTimeouts?: StreamTimeouts;
  readonly snapshotBytesPerSecond?: number | undefined;
  /** No quota was configured. `member.quotaBytes` holds the default, which a cluster founded without a quota ignores. */
  readonly isQuotaDefault?: boolean;
  /** Called with the effective quota each time the server starts. */
  quotaKnown?(bytes: number): void;
  /** Other processes may listen on the same ports. */
  readonly reusePort?: boolean;
  /** If true, the member does not keep the process alive. */
  readonly isBackground?: boolean;
  /** Feature gate InitialCorruptCheck: a restarted member compares its data with the other members before it serves. */
  readonly initialCorruptCheck?: boolean;
  /** Continues as a single-member cluster, ignoring the membership in the log. */
  readonly forceNewCluster?: boolean;
  readonly backup?: HostBackup | undefined;
  /** The value of `--initial-cluster`. */
  readonly initialCluster?: () => string;
  /** Determines this member's identity and its peers. Called only if the log does not contain them. */
  bootstrap(context: BootstrapContext): Promise<Bootstrap>;
  /** Opens the log and the values. `identity` is called only if they have to be created. */
  openStorage(identity: () => Promise<Identity>): Promise<Storage>;
  /** Called once, before `openStorage`. If it resolves to undefined, the member never repairs itself. */
  openRepairs?(): Promise<RepairDirectory | undefined>;
}

export interface Host {
  /** The current server. A repair replaces it. */
  readonly server: Server;
  /** The configured client URLs, with the ports that the system chose. */
  readonly clientUrls: readonly string[];
  /**
   * Resolves once the member has published itself and is serving, or if it leaves the cluster first. Rejects if its
   * data must not be served.
   */
  readonly ready: Promise<void>;
  /**
   * Resolves when the member has stopped because it was removed from its cluster. Rejects with an `Unservable` if its
   * data must not be served.
   */
  readonly left: Promise<void>;
  stop(): Promise<void>;
}

export async function startHost(options: HostOptions, log: Logger): Promise<Host> {
  const createBackups = await loadBackups(options);
  const turn = new Turn();
  let storage: Storage | undefined;
  const shares = shareDescriptors({
    limit: fdLimit(),
    files: () => storage?.openFiles ?? 0,
    counters: options.counters.client,
    log,
    nowMs: () => performance.now(),
  });
  const dialing = new SecureDialing(options.tls.peer ?? {}, log, options.localAddress);
  const { reusePort = false, isBackground = false } = options;
  const limits = http1Limits(options.member.maxRequestBytes);
  const ports = new Ports({ log, turn, limits, reusePort, isBackground, ...shares });
  const passwords = new BcryptPasswords(
    options.bcryptCost,
    () => turn.begin(),
    memoryPlanOf(options.member).passwordThreads,
  );
  const watch = new ProcessWatch({
    clientConnections: () => shares.clients.count,
    waitingPasswords: () => passwords.waiting,
  });
  const open = async (link: LifecycleLink): Promise<Run> => {
    storage = undefined;
    let begun: Bootstrap | undefined;
    const bootstrap = once(async () => {
      begun = await options.bootstrap({ dialing, ports, logged: storage?.identity });
      return begun;
    });
    storage = await options.openStorage(async () => (await bootstrap()).identity);
    const { forceNewCluster = false, urls } = options;
    const parts = { log, bootstrap, forceNewCluster, dialing, dataDir: urls.dataDir, directory: link.directory };
    const configured = { peerUrls: urls.advertisePeerUrls, initialCluster: options.initialCluster };
    const startState = await startStateOf(storage, { ...parts, ...configured }).catch(async (cause: unknown) => {
      await storage?.close(undefined);
      throw cause;
    });
    warnIfCopied(
      storage,
      { name: options.member.name, advertisePeerUrls: urls.advertisePeerUrls, isForced: forceNewCluster },
      log,
    );
    return RunningHost.start(withQuota(options, storage, begun, startState), {
      log,
      turn,
      ports,
      storage,
      startState,
      dialing,
      passwords,
      watch,
      createBackups,
      link,
    });
  };
  const close = once(async () => {
    watch.close();
    await passwords.close();
    await ports.close();
  });
  try {
    await ports.bind(options.urls, options.tls);
    const directory = await options.openRepairs?.();
    const transport = (identity: Identity, events: PeerEvents) =>
      transportOf(options, { log, turn, dialing }, identity, events);
    const parts = { directory, ports, log, counters: options.counters.disk, member: options.member, isBackground };
    return await superviseHost({ ...parts, isForced: options.forceNewCluster === true, transport, open, close });
  } catch (cause) {
    await close();
    throw cause;
  }
}

/** Determines the effective quota. A restored cluster counts as new, and a joining member follows its peers. */
function withQuota(
  options: HostOptions,
  storage: Storage,
  begun: Bootstrap | undefined,
  { recovered }: StartState,
): HostOptions {
  const { member, endpoints, isQuotaDefault = false } = options;
  const isFounder = isFromBackup(recovered) || (begun !== undefined && begun.founders.length > 0);
  const hasNoQuota = storage.markNoQuota?.(isFounder ? isQuotaDefault : begun?.hasNoQuota === true) === true;
  const quotaBytes = hasNoQuota && isQuotaDefault ? Number.POSITIVE_INFINITY : member.quotaBytes;
  if (quotaBytes !== member.quotaBytes) storage.liftQuota?.();
  options.quotaKnown?.(quotaBytes);
  return { ...options, member: { ...member, quotaBytes }, endpoints: { ...endpoints, hasNoQuota } };
}

interface HostParts {
  readonly log: Logger;
  readonly turn: Turn;
  readonly ports: Ports;
  readonly storage: Storage;
  readonly startState: StartState;
  readonly passwords: BcryptPasswords;
  readonly watch: ProcessWatch;
  readonly createBackups: CreateBackups | undefined;
  readonly dialing: SecureDialing;
  readonly link: LifecycleLink;
}

class RunningHost implements Run {
  readonly #parts: HostParts;
  readonly #lifecycle: LifecycleLog;
  readonly #peers: PeerTransport;
  readonly server: Server;
  readonly #loop: Loop;
  readonly #backups: BackupService | undefined;

  static async start(options: HostOptions, parts: HostParts): Promise<Run> {
    const { log, storage, startState } = parts;
    const lifecycle = new LifecycleLog(log, options.member.name, options.urls);
    lifecycle.opened(storage.identity, startState.recovered, options.forceNewCluster === true);
    const peers = peersOf(options, parts, () => server);
    let server: Server;
    try {
      const world = { ...worldOf(parts, peers, () => server), memoryLimitBytes: options.memoryLimitBytes };
      server = serverOf(options, parts, world);
      storage.onPersisted((batches) => {
        server.persisted(batches);
        parts.turn.begin();
      });
      const hasOwnData = !isEmpty(startState.recovered) && parts.link.directory?.progress.isActive !== true;
      if (options.initialCorruptCheck === true && hasOwnData) await compareAtStart(server, parts.ports);
    } catch (cause) {
      // The data cannot be served, at least with these options.
      peers.stop();
      await storage.close(undefined);
      throw cause;
    }
    const host = new RunningHost(parts, lifecycle, peers, server);
    if (options.isBackground === true) host.#loop.unref();
    host.#reportDamage();
    startScrub(storage, server.assembled);
    const { restoring, boundary, store } = server.assembled;
    storage.keepSavingIndex?.(() => (restoring.active || boundary.isHalted ? undefined : store));
    return host;
  }

  private constructor(parts: HostParts, lifecycle: LifecycleLog, peers: PeerTransport, server: Server) {
    this.#parts = parts;
    this.#lifecycle = lifecycle;
    this.#peers = peers;
    this.server = server;
    const { assembled } = server;
    this.#loop = new Loop(parts.turn, server, assembled.options.heartbeatMs);
    this.#backups = parts.createBackups?.(assembled, parts.turn);
    if (this.#backups !== undefined) parts.storage.holdLog?.(this.#backups.holdsLog);
    lifecycle.restored(parts.storage.identity, assembled.store.revision, assembled.members.version);
    this.#servePeers();
  }

  async release(): Promise<void> {
    await this.#backups?.stop();
    this.#loop.stop();
    // Pending messages are flushed at the end of this turn.
    await sleep(pollMs);
    this.#peers.stop();
    await this.#parts.storage.close(undefined);
  }

  /** Reports damage found by background writes, which have no caller to throw to. */
  #reportDamage(): void {
    const { storage, link } = this.#parts;
    const { boundary, options } = this.server.assembled;
    const { directory } = link;
    if (directory === undefined) return;
    storage.onDamage?.({
      repairs(found) {
        // A shutdown in progress would wait forever for the failed writes.
        if (directory.canRepair && link.lifecycle.state !== 'stopping') boundary.caught(found);
        return boundary.isHalted;
      },
      advice: () => adviceFor(directory, options.autoRepair),
    });
  }

  #servePeers(): void {
    const { ports } = this.#parts;
    const { http } = this.server;
    ports.servePeers((exchange) => this.#peers.serve(exchange) ?? http.peer(exchange));
    this.#lifecycle.servingPeers(ports.peerAddresses);
  }

  serveClients(): void {
    const { ports } = this.#parts;
    this.#lifecycle.ready();
    this.#backups?.start();
    ports.serveMetrics(this.server.http.metrics);
    ports.serveClients(this.server);
    const isApart = ports.clientHttpAddresses.length > 0;
    this.#lifecycle.servingClients(ports.clientAddresses, isApart ? 'grpc' : 'grpc+http');
    this.#lifecycle.servingClients(ports.clientHttpAddresses, 'http');
    this.#followClientAccess();
  }

  /** Carries out what `disk-task.ts` decides. */
  #followClientAccess(): void {
    const { ports } = this.#parts;
    const { disk } = this.server.assembled;
    let wasClosed = false;
    disk.onAccess = () => {
      if (disk.access === 'closed') ports.standBy(this.server.http.withoutApis);
      else if (wasClosed) ports.serveClients(this.server);
      else ports.refuseGrpc(disk.access === 'draining');
      wasClosed = disk.access === 'closed';
    };
    disk.onAccess();
  }

  async stop(handsOver: boolean): Promise<void> {
    const { ports, storage } = this.#parts;
    const server = this.server;
    const { member, restoring, boundary, store, v2 } = server.assembled;
    this.#lifecycle.closing();
    server.gateway.drain();
    v2.watchers.stop();
    // Without a leader, most calls in flight would never be answered.
    await settledOr(ports.closeToClients(closeGraceMs), () => member.leader === noMember);
    if (handsOver && !boundary.isHalted)
      await settledOr(new Promise<void>((resolve) => server.handOver(resolve)), () => boundary.isHalted);
    server.stop();
    await Promise.all([ports.closeToClients(lastWordsMs), this.#backups?.stop()]);
    this.#loop.stop();
    this.#peers.stop();
    this.#parts.watch.close();
    await this.#parts.passwords.close();
    await ports.close();
    if (!boundary.isHalted) await new Promise<void>((resolve) => server.finish(resolve));
    if (!restoring.active && !boundary.isHalted) await storage.saveIndex(store);
    await storage.close(member.loop.logWriter.takeUnwrittenHardState());
    this.#lifecycle.closed();
  }
}

/** Creates the server with the resources of this machine. */
function serverOf(options: HostOptions, parts: HostParts, world: World): Server {
  const { ports, storage, log, startState, passwords, watch } = parts;
  const { urls, member, tokens } = options;
  const clientUrls = member.clientUrls.map((url) => ports.clientUrls[urls.listenClientUrls.indexOf(url)] ?? url);
  return new Server(
    {
      ...options,
      member: { ...member, ...storage.identity, clientUrls },
      endpoints: {
        ...options.endpoints,
        certificates: watchCertificates(options.tls, urls, log),
        advertisePeerUrls: urls.advertisePeerUrls,
      },
      grpc: { inflate: inflaters, ...options.grpc },
      httpApart: urls.listenClientHttpUrls.length > 0,
      bodyBytesMax: http1Limits(member.maxRequestBytes).bodyBytesMax,
    },
    {
      ...startState,
      world,
      link: parts.link,
      log,
      counters: options.counters,
      // Skip the saved index, because the operator may have chosen the plain index to avoid a crash that it causes.
      savedIndex: member.plainIndex ? undefined : storage.loadIndex(),
      around: watch,
      defragment: (done) => storage.defragment(done),
      tokens,
      passwords,
    },
  );
}

function worldOf({ storage, turn }: HostParts, peers: PeerTransport, server: () => Server): World {
  const guard = (done: () => void) => () => server().assembled.boundary.run(done);
  return {
    nowMs: () => performance.now(),
    wallMs: () => Date.now(),
    random: (below) => randomInt(below),
    persist: storage.append,
    logFiles: storage.logFiles?.(() => turn.begin()),
    saveSnapshot: (snapshot, done, failed) => storage.saveSnapshot(snapshot, guard(done), failed),
    release: (index) => storage.release(index),
    send: (to, message) => peers.send(to, message),
    sendSnapshot: (to, message, dump, done) => peers.sendSnapshot(to, message, dump, done),
    cancelSnapshot: (to) => peers.cancelSnapshot(to),
    sampleReceived: (index, revision) => storage.sampleReceived?.(index, revision),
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

function peersOf(options: HostOptions, parts: HostParts, server: () => Server): PeerTransport {
  const { storage } = parts;
  const member = () => server().assembled.member;
  return transportOf(options, parts, storage.identity, {
    received: (message) => server().received(message),
    unreachable: (id) => member().loop.unreachable(id),
    removedByPeer: () => server().assembled.departure.removedByPeer(),
    receiveDatabase: (index, transfer) =>
      reportingIntake(storage.receiveDatabase(index, transfer), parts.link.directory),
    receiveFiles: () => reportingFileIntake(storage.receiveFiles?.(), parts.link.directory),
    exportFiles: () => storage.exportFiles?.((cause) => server().assembled.boundary.caught(cause)),
    isRemoved: (id) => server().assembled.members.isRemoved(id),
  });
}

function transportOf(
  options: HostOptions,
  { log, turn, dialing }: Pick<HostParts, 'log' | 'turn' | 'dialing'>,
  { memberId, clusterId }: Identity,
  events: PeerEvents,
): PeerTransport {
  return new PeerTransport({
    memberId,
    clusterId,
    peerUrls: options.urls.advertisePeerUrls,
    dialTimeoutMs: 1000 + options.member.electionMs,
    timeouts: options.peerTimeouts ?? { readMs: streamTimeoutMsMin, writeMs: streamTimeoutMsMin },
    snapshotBytesPerSecond: options.snapshotBytesPerSecond,
    log,
    counters: options.counters.peers,
    dialing,
    turn,
    events,
  });
}

/**
 * Compares data hashes with the peers, and rejects if this member must not serve. Nothing else is running yet, so the
 * comparison is driven here.
 */
async function compareAtStart(server: Server, ports: Ports): Promise<void> {
  answerWhileComparing(ports, server.http.peer);
  let found: { readonly fault: string | undefined } | undefined;
  server.compareAtStart((fault) => {
    found = { fault };
  });
  const { boundary } = server.assembled;
  while (found === undefined && !boundary.isHalted) await sleep(Math.min(server.work(), pollMs));
  if (found?.fault !== undefined && !boundary.isHalted) throw new Error(found.fault);
}

/** Waits until `work` has settled or `givenUp` returns true. */
async function settledOr(work: Promise<unknown>, givenUp: () => boolean): Promise<void> {
  let isSettled = false;
  void work.finally(() => {
    isSettled = true;
  });
  while (!isSettled && !givenUp()) await sleep(pollMs);
}

const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

/** Wraps `ask` so that it is called at most once. */
function once<T>(ask: () => Promise<T>): () => Promise<T> {
  let asked: Promise<T> | undefined;
  return () => {
    asked ??= ask();
    return asked;
  };
}
