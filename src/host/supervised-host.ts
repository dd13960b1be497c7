/**
 * Carries out the decisions of `member/lifecycle/lifecycle.ts` on this machine. Servers are started and stopped, while
 * the process and its ports stay up.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { check } from '../base/check.js';
import type { DamagedFile } from '../disk/damage.js';
import { damageIn } from '../disk/repair-directory.js';
import { stoppedFiles } from '../disk/scrub/stopped-files.js';
import { bodiless, type Serve } from '../http/exchange.js';
import { scrapeHandler } from '../http/metrics/scrape.js';
import { repairFamilies, repairingPort, stoppedPeerPort } from '../http/repair.js';
import { requestTimeoutMsOf } from '../member/config/options.js';
import type { RepairDirectory } from '../member/damage/directory.js';
import type { Damage } from '../member/damage/status.js';
import type { LifecycleLink } from '../member/lifecycle/boundary.js';
import type { Ending } from '../member/lifecycle/lifecycle.js';
import { Verdicts } from '../member/proposals/admission.js';
import type { PeerConnection } from '../member/repair/contacts.js';
import { warnOfReportedRemoval } from '../member/state/permanent-stop.js';
import { type Stored, type SupervisedMachine, type SupervisedMember, Supervisor } from '../member/supervisor.js';
import type { PeerTransport } from '../net/peers/transport.js';
import { Ticker } from '../net/wake-ups.js';
import type { Server } from '../server/server.js';
import { damageAdvice } from '../wire/wal/open.js';
import { doesAnotherVoterServe, holdOrSendAway } from './bootstrap/waiting-clients.js';
import type { HostOptions } from './host-options.js';
import type { HostParts } from './host-parts.js';
import { adviceFor, failureOf } from './repair/damage-advice.js';
import { haltedSnapshotStore } from './repair/repair-intake.js';
import type { RunningServer } from './running-server.js';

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

export interface StartSteps {
  open(link: LifecycleLink): Promise<RunningServer>;
  /** Moves the member's data to `path`, and reads the directory that is left. */
  quarantine(): { readonly path: string; readonly directory: RepairDirectory | undefined };
}

export class SupervisedHost implements Host, SupervisedMachine {
  readonly #supervisor: Supervisor;
  readonly #begun = deferred();
  readonly #ready = deferred();
  readonly #left = deferred();
  readonly #stopped = deferred();
  /** Resolves when a server runs or the member has halted. Rejects if it cannot start. */
  readonly begun = this.#begun.promise;
  readonly ready = this.#ready.promise;
  readonly left = this.#left.promise;
  readonly clientUrls: readonly string[];
  readonly #autoRepair: boolean;
  readonly #parts: HostParts;
  readonly #steps: StartSteps;
  readonly #ticker: Ticker;
  readonly #peerPort: Serve;
  readonly #stopping = new AbortController();
  #run: RunningServer | undefined;
  #peers: PeerTransport | undefined;
  /** True from a quarantine until the next server runs. */
  #isRejoining = false;
  #clients: 'unserved' | 'served' | 'turnedAway' = 'unserved';

  constructor(options: HostOptions, parts: HostParts, directory: RepairDirectory | undefined, steps: StartSteps) {
    const { heartbeatMs, electionMs, autoRepair, readReplica } = options.member;
    this.clientUrls = parts.ports.clientUrls;
    this.#autoRepair = autoRepair;
    this.#parts = parts;
    this.#steps = steps;
    const replaces = options.replacement && (options.replacement.rejoins ? 'lostOrRemoved' : 'lost');
    const stored = this.#storedIn(directory);
    this.#supervisor = new Supervisor({ machine: this, stored, log: parts.log, electionMs, replaces, readReplica });
    this.#peerPort = stoppedPeerPort(this.#supervisor);
    this.#ticker = new Ticker(heartbeatMs, () => this.#attempt(() => this.#supervisor.tick()));
    if (options.isBackground === true) this.#ticker.unref();
    if (directory?.knowsPeers === true && options.forceNewCluster !== true) this.#holdOrSendAway(directory, electionMs);
    const missing = (damage: DamagedFile) => this.#missing(damage);
    if (parts.directoryWatch !== undefined) parts.directoryWatch.member = { failed: this.#fail, missing };
    this.#supervisor.start(options.forceNewCluster === true);
  }

  /** Without a running server, the files are being opened, repaired or closed. */
  #missing(damage: DamagedFile): string | undefined {
    const { member } = this;
    if (member === undefined || member.mode.current === 'halted' || this.#stopping.signal.aborted) return undefined;
    const { directory } = this.#supervisor;
    if (directory?.canRepair !== true) return directory ? adviceFor(directory, this.#autoRepair) : damageAdvice;
    member.boundary.caught(damage);
    return undefined;
  }

  #holdOrSendAway({ identity }: RepairDirectory, electionMs: number): void {
    check(identity !== undefined, 'a member with peers has a stored identity');
    const { dialing, ports } = this.#parts;
    const { signal } = this.#stopping;
    holdOrSendAway({
      isStarting: () => this.#clients === 'unserved' && !signal.aborted,
      isServedElsewhere: () =>
        doesAnotherVoterServe(identity, { dialing, signal, timeoutMs: requestTimeoutMsOf(electionMs) }),
      pause: () => sleep(electionMs, undefined, { ref: false }),
      hold: (holds) => ports.holdClients(holds),
    }).catch(this.#fail);
  }

  #storedIn(directory: RepairDirectory | undefined): Stored | undefined {
    return directory && { directory, files: stoppedFiles(this.#parts.io, directory.options, this.#fail) };
  }

  stop(): Promise<void> {
    this.#supervisor.report({ kind: 'end', ending: { why: 'asked' } });
    // The member may wait for its cluster for ever. As at a first start, the program can exit at any moment.
    return this.#isRejoining ? Promise.resolve() : this.#stopped.promise;
  }

  get server(): Server {
    check(this.#run !== undefined, 'a member that is ready has a server');
    return this.#run.server;
  }

  get member(): SupervisedMember | undefined {
    return this.#run?.server.assembled;
  }

  nowMs(): number {
    return performance.now();
  }

  damageOf(cause: unknown): Damage | undefined {
    const { directory } = this.#supervisor;
    return directory && damageIn(cause, directory);
  }

  open(done: (failure?: { readonly cause: unknown }) => void): void {
    const { ports } = this.#parts;
    const opened = (run: RunningServer) => {
      this.#run = run;
      this.#isRejoining = false;
      // Resume a repair that a crash interrupted.
      if (this.#supervisor.directory?.progress.isActive === true) this.standBy();
      if (this.#clients === 'unserved') ports.serveMetrics(run.server.http.metrics);
      run.server.start();
      this.#begun.resolve();
      done();
    };
    this.#steps
      .open(this.#supervisor)
      .then(opened, (cause: unknown) => done({ cause }))
      .catch(this.#fail);
  }

  serveClients(): void {
    this.#clients = 'served';
    this.#run?.serveClients();
    this.#ready.resolve();
  }

  /** A member that has replaced itself is a learner. It has applied its publication, so it has caught up. */
  promote(): void {
    // Read once, because there is no server during a repair.
    const { member, members } = this.server.assembled;
    const current = () => ({ id: member.clusterId, members: members.list() });
    this.#parts.replacement?.promote(member.memberId, current, this.#stopping.signal).catch(this.#fail);
  }

  quarantine(wasRemoved: boolean, done: (stored: Stored | undefined) => void): void {
    this.#attempt(() => {
      const { path, directory } = this.#steps.quarantine();
      const text = 'this member was removed from its cluster; its data is quarantined, and it is rejoining';
      if (wasRemoved) this.#parts.log.warn(text, { path });
      this.#isRejoining = true;
      this.#clients = 'unserved';
      done(this.#storedIn(directory));
    });
  }

  standBy(): void {
    const { ports } = this.#parts;
    if (this.#clients === 'turnedAway') return;
    this.#clients = 'turnedAway';
    const describe = () => this.#supervisor.describe();
    const families = () =>
      repairFamilies({ counts: this.#supervisor.directory?.progress.counts, status: describe().repair });
    const ownMetrics = bodiless(scrapeHandler(families, undefined));
    const metrics: Serve = (exchange) => (this.#run?.server.http.metrics ?? ownMetrics)(exchange);
    const verdicts = new Verdicts(this.#parts.counters.server, this.#parts.log);
    const serve = repairingPort(describe, metrics, () => verdicts.record('repair'));
    ports.serveMetrics(serve);
    ports.standBy(serve);
    this.#begun.resolve();
  }

  connect(): PeerConnection {
    const { directory } = this.#supervisor;
    const { ports } = this.#parts;
    const counters = this.#parts.counters.disk;
    check(directory?.identity !== undefined, 'a member with peers has a stored identity');
    const transport = this.#parts.connect(directory.identity, {
      received: (message) => this.#attempt(() => this.#supervisor.received(message)),
      unreachable() {},
      removedByPeer: (peer) => {
        warnOfReportedRemoval(this.#parts.log, peer);
        this.#supervisor.report({ kind: 'end', ending: { why: 'removed' } });
      },
      ...haltedSnapshotStore({ io: this.#parts.io, directory, counters }),
      isRemoved: () => false,
    });
    this.#peers = transport;
    ports.servePeers((exchange) => transport.serve(exchange) ?? this.#peerPort(exchange));
    return {
      add: (id, urls) => transport.add(id, urls),
      update: (id, urls) => transport.update(id, urls),
      send: (to, message) => transport.send(to, message),
      ask: (id, request, answered) => transport.ask(id, request, (answer) => this.#attempt(() => answered(answer))),
    };
  }

  close(done: () => void): void {
    const [run, peers] = [this.#run, this.#peers];
    this.#run = this.#peers = undefined;
    this.#parts.ports.servePeers(this.#peerPort);
    // Defer this, because the call may have come from inside `peers` or `run`.
    Promise.resolve()
      .then(() => peers?.stop())
      .then(() => run?.release())
      .then(done)
      .catch(this.#fail);
  }

  end(ending: Ending): void {
    const { directory } = this.#supervisor;
    const { ports } = this.#parts;
    const failure = failureOf(ending, { directory, autoRepair: this.#autoRepair, hasServer: this.#run !== undefined });
    this.#stopping.abort();
    this.#ticker.stop();
    // If the data must not be served, all sockets are closed before this returns, so that no further call is answered.
    if (failure !== undefined) void ports.close();
    const settle = () => {
      // `left` does not settle when the caller stops the member.
      for (const each of ending.why === 'asked' ? [] : [this.#begun, this.#ready, this.#left]) {
        if (failure === undefined) each.resolve();
        else each.reject(failure);
      }
    };
    Promise.resolve()
      .then(() => this.#peers?.stop())
      .then(() => this.#run?.stop(ending.why === 'asked') ?? this.#parts.close())
      .finally(() => this.#parts.directoryWatch?.close())
      .finally(settle)
      .then(this.#stopped.resolve, this.#stopped.reject);
  }

  /** Runs a repair step. A disk failure stops the member, but must not crash a program that embeds it. */
  #attempt(act: () => void): void {
    try {
      act();
    } catch (cause) {
      this.#fail(cause);
    }
  }

  readonly #fail = (cause: unknown): void => this.#supervisor.failed(cause);
}

function deferred() {
  let resolve = () => {};
  let reject = (_cause: unknown) => {};
  const promise = new Promise<void>((resolved, rejected) => {
    [resolve, reject] = [resolved, rejected];
  });
  // The promise may be rejected before a caller awaits it.
  promise.catch(() => {});
  return { promise, resolve, reject };
}
