/**
 * Runs a server on this machine, with real files, sockets and clocks.
 *
 * A start has the same order as in etcd. Ports are bound first, so that a busy port stops the start before anything is
 * written. Then the log and the values are read. Then raft runs, and clients are served once the member has published
 * itself. A stop goes through these steps in reverse.
 */
import { randomInt } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import type { Tokens } from '../auth/tokens.js';
import type { Counters } from '../base/counters.js';
import { noMember } from '../base/ids.js';
import type { Logger } from '../base/logger.js';
import type { Unservable } from '../base/unservable.js';
import { sha256 } from '../disk/sha256.js';
import type { Identity, Storage } from '../disk/storage.js';
import type { MemberOptions } from '../member/options.js';
import type { World } from '../member/world.js';
import { shareDescriptors } from '../net/connections.js';
import { http1Limits } from '../net/http1/server.js';
import { inflaters } from '../net/inflate.js';
import { type StreamTimeouts, streamTimeoutMsMin } from '../net/peers/peer-setup.js';
import { PeerTransport } from '../net/peers/transport.js';
import { SecureDialing } from '../net/secure-dialing.js';
import { Turn } from '../net/turn.js';
import { Server, type ServerOptions } from '../server/server.js';
import { BcryptPasswords } from './bcrypt-passwords.js';
import { type Beginnings, beginningsOf, isEmpty } from './beginnings.js';
import type { Bootstrap, BootstrapContext } from './bootstrap.js';
import { warnOfCopy } from './copied-directory.js';
import { Loop } from './loop.js';
import { type MemberUrls, Milestones } from './milestones.js';
import { type MemberTls, Ports } from './ports.js';
import { fdLimit, ProcessWatch } from './process-figures.js';

/** Time for calls in flight to finish when the member stops. */
const closeGraceMs = 5000;
/** Time to send errors to the calls that the stopped member did not finish. */
const lastWordsMs = 200;
/** Interval at which the host polls for a condition. */
const pollMs = 5;

export interface HostOptions extends Omit<ServerOptions, 'member' | 'httpApart' | 'bodyBytesMax'> {
  readonly member: Omit<MemberOptions, 'memberId' | 'clusterId'>;
  readonly urls: MemberUrls;
  readonly tls: MemberTls;
  readonly counters: Counters;
  /** 4 to 31. Each step doubles the time that checking a password takes. */
  readonly bcryptCost: number;
  /** The default are simple tokens. */
  readonly tokens?: Tokens | undefined;
  /** Feature gate SetMemberLocalAddr: the address that connections to other members come from. */
  readonly localAddress?: string | undefined;
  readonly peerTimeouts?: StreamTimeouts;
  /** Other processes may listen on the same ports. */
  readonly reusePort?: boolean;
  /** The process may end while the member runs. */
  readonly isBackground?: boolean;
  /** Feature gate InitialCorruptCheck: a restarted member compares its data with the other members before it serves. */
  readonly initialCorruptCheck?: boolean;
  /** Continue as a cluster of one, whatever members the log names. */
  readonly forceNewCluster?: boolean;
  /** Finds out who this member and the others are. Called only if the log does not say. */
  bootstrap(context: BootstrapContext): Promise<Bootstrap>;
  /** Opens the log and the values. `identity` is called only if they have to be created. */
  openStorage(identity: () => Promise<Identity>): Promise<Storage>;
}

export interface Host {
  readonly server: Server;
  /** The configured client URLs, with the ports that the system chose. */
  readonly clientUrls: readonly string[];
  /**
   * Resolves when the member has published itself and serves, or has left its cluster before that. Rejects if it must
   * not serve.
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
  const passwords = new BcryptPasswords(options.bcryptCost, () => turn.begin());
  const watch = new ProcessWatch({
    clientConnections: () => shares.clients.count,
    waitingPasswords: () => passwords.waiting,
  });
  try {
    await ports.bind(options.urls, options.tls);
    const bootstrap = once(() => options.bootstrap({ dialing, ports, logged: storage?.identity }));
    storage = await options.openStorage(async () => (await bootstrap()).identity);
    const { forceNewCluster = false, urls } = options;
    const parts = { log, bootstrap, forceNewCluster, dialing, dataDir: urls.dataDir };
    const beginnings = await beginningsOf(storage, parts).catch(async (cause: unknown) => {
      await storage?.close(undefined);
      throw cause;
    });
    warnOfCopy(storage, { name: options.member.name, advertisePeerUrls: urls.advertisePeerUrls }, log);
    return await RunningHost.start(options, { log, turn, ports, storage, beginnings, dialing, passwords, watch });
  } catch (cause) {
    watch.close();
    await ports.close();
    throw cause;
  }
}

interface HostParts {
  readonly log: Logger;
  readonly turn: Turn;
  readonly ports: Ports;
  readonly storage: Storage;
  readonly beginnings: Beginnings;
  readonly passwords: BcryptPasswords;
  readonly watch: ProcessWatch;
  readonly dialing: SecureDialing;
}

class RunningHost implements Host {
  readonly ready: Promise<void>;
  readonly left: Promise<void>;
  readonly #parts: HostParts;
  readonly #milestones: Milestones;
  readonly #peers: PeerTransport;
  readonly server: Server;
  readonly #loop: Loop;
  #stopping: Promise<void> | undefined;
  /** The member stops because it left its cluster, so there is no leadership to hand over. */
  #leaving = false;

  static async start(options: HostOptions, parts: HostParts): Promise<Host> {
    const { log, storage, beginnings } = parts;
    const milestones = new Milestones(log, options.member.name, options.urls);
    milestones.opened(storage.identity, beginnings.recovered, options.forceNewCluster === true);
    const peers = peersOf(options, parts, () => server);
    let server: Server;
    try {
      server = serverOf(options, parts, peers);
      storage.onPersisted((batches) => {
        server.persisted(batches);
        parts.turn.begin();
      });
      if (options.initialCorruptCheck === true && !isEmpty(beginnings.recovered)) await compareAtStart(server);
    } catch (cause) {
      // This server must not serve the data, or not with these options.
      peers.stop();
      await storage.close(undefined);
      throw cause;
    }
    const host = new RunningHost(parts, milestones, peers, server);
    if (options.isBackground === true) host.#loop.unref();
    return host;
  }

  private constructor(parts: HostParts, milestones: Milestones, peers: PeerTransport, server: Server) {
    this.#parts = parts;
    this.#milestones = milestones;
    this.#peers = peers;
    this.server = server;
    const { assembled } = server;
    this.#loop = new Loop(parts.turn, server, assembled.options.heartbeatMs);
    milestones.restored(parts.storage.identity, assembled.store.revision, assembled.members.version);
    this.#servePeers();
    this.ready = this.#whenReady();
    this.left = this.#whenLeft();
    // A refusal rejects both promises, possibly before a caller awaits them.
    for (const promise of [this.ready, this.left]) promise.catch(() => {});
    server.start();
  }

  get clientUrls(): readonly string[] {
    return this.#parts.ports.clientUrls;
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  #servePeers(): void {
    const { ports } = this.#parts;
    const { http } = this.server;
    ports.servePeers((exchange) => this.#peers.serve(exchange) ?? http.peer(exchange));
    this.#milestones.servingPeers(ports.peerPlaces);
    ports.serveMetrics(http.metrics);
  }

  #serveClients(): void {
    const { ports } = this.#parts;
    this.#milestones.ready();
    ports.serveClients(this.server);
    const isApart = ports.clientHttpPlaces.length > 0;
    this.#milestones.servingClients(ports.clientPlaces, isApart ? 'grpc' : 'grpc+http');
    this.#milestones.servingClients(ports.clientHttpPlaces, 'http');
  }

  #whenReady(): Promise<void> {
    const { duties, departure } = this.server.assembled;
    return new Promise((resolve, reject) => {
      duties.publication.whenDone(() => {
        this.#serveClients();
        resolve();
      });
      departure.whenLeaving((refusal) => (refusal === undefined ? resolve() : reject(refusal)));
    });
  }

  async #whenLeft(): Promise<void> {
    const { departure } = this.server.assembled;
    const refusal = await new Promise<Unservable | undefined>((resolve) => {
      departure.whenLeaving((why) => {
        this.#leaving = true;
        // If the data must not be served, all sockets are closed before this returns, so that no further call is
        // answered.
        if (why !== undefined) void this.#parts.ports.close();
        resolve(why);
      });
    });
    await this.stop();
    if (refusal !== undefined) throw refusal;
  }

  async #stop(): Promise<void> {
    const { ports, storage } = this.#parts;
    const server = this.server;
    const { member, restoring, store, v2 } = server.assembled;
    this.#milestones.closing();
    server.gateway.drain();
    v2.watchers.stop();
    // Without a leader, most calls in flight would never be answered.
    await settledOr(ports.closeToClients(closeGraceMs), () => member.leader === noMember);
    if (!this.#leaving) await new Promise<void>((resolve) => server.handOver(resolve));
    server.stop();
    await ports.closeToClients(lastWordsMs);
    this.#loop.stop();
    this.#peers.stop();
    this.#parts.watch.close();
    await this.#parts.passwords.close();
    await ports.close();
    await new Promise<void>((resolve) => server.finish(resolve));
    if (!restoring.active) await storage.saveIndex(store);
    await storage.close(member.takeUnwrittenHardState());
    this.#milestones.closed();
  }
}

/** Creates the server with the resources of this machine. */
function serverOf(options: HostOptions, parts: HostParts, peers: PeerTransport): Server {
  const { ports, storage, log, beginnings, passwords, watch } = parts;
  const { urls, member, tokens } = options;
  const clientUrls = member.clientUrls.map((url) => ports.clientUrls[urls.listenClientUrls.indexOf(url)] ?? url);
  return new Server(
    {
      ...options,
      member: { ...member, ...storage.identity, clientUrls },
      grpc: { inflate: inflaters, ...options.grpc },
      httpApart: urls.listenClientHttpUrls.length > 0,
      bodyBytesMax: http1Limits(member.maxRequestBytes).bodyBytesMax,
    },
    {
      ...beginnings,
      world: worldOf(parts, peers),
      log,
      counters: options.counters,
      // An operator may choose the plain index because the kept one crashes the member, so the kept one is not loaded.
      savedIndex: member.plainIndex ? undefined : storage.loadIndex(),
      around: watch,
      defragment: (done) => storage.defragment(done),
      sha256,
      tokens,
      passwords,
    },
  );
}

function worldOf({ storage, turn }: HostParts, peers: PeerTransport): World {
  return {
    nowMs: () => performance.now(),
    wallMs: () => Date.now(),
    random: (below) => randomInt(below),
    persist: storage.append,
    saveSnapshot: (snapshot, done, failed) => storage.saveSnapshot(snapshot, done, failed),
    release: (index) => storage.release(index),
    send: (to, message) => peers.send(to, message),
    sendSnapshot: (to, message, dump, done) => peers.sendSnapshot(to, message, dump, done),
    restore(index, done) {
      storage.restore(index, () => {
        done();
        turn.begin();
      });
    },
    peers,
    values: storage.values,
  };
}

function peersOf(
  options: HostOptions,
  { log, turn, storage, dialing }: HostParts,
  server: () => Server,
): PeerTransport {
  const member = () => server().assembled.member;
  return new PeerTransport({
    ...storage.identity,
    peerUrls: options.urls.advertisePeerUrls,
    dialTimeoutMs: 1000 + options.member.electionMs,
    timeouts: options.peerTimeouts ?? { readMs: streamTimeoutMsMin, writeMs: streamTimeoutMsMin },
    log,
    counters: options.counters.peers,
    dialing,
    turn,
    events: {
      received: (message) => member().received(message),
      unreachable: (id) => member().unreachable(id),
      removedByPeer: () => server().assembled.departure.removedByPeer(),
      receiveDatabase: (index) => storage.receiveDatabase(index),
      isRemoved: (id) => server().assembled.members.isRemoved(id),
    },
  });
}

/** Rejects if this member must not serve. Nothing else is running yet, so the comparison is driven here. */
async function compareAtStart(server: Server): Promise<void> {
  let found: { readonly fault: string | undefined } | undefined;
  server.compareAtStart((fault) => {
    found = { fault };
  });
  while (found === undefined) await sleep(Math.min(server.work(), pollMs));
  if (found.fault !== undefined) throw new Error(found.fault);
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
