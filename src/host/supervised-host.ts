/**
 * Carries out the decisions of `member/lifecycle/lifecycle.ts` on this machine. Servers are started and stopped, while
 * the process and its ports stay up.
 */
import { check } from '../base/check.js';
import type { DiskCounters } from '../base/counters.js';
import type { Logger } from '../base/logger.js';
import { nodeIo } from '../disk/node-io.js';
import { damageIn } from '../disk/repair-directory.js';
import { stoppedFiles } from '../disk/scrub/stopped-files.js';
import type { Identity } from '../disk/storage.js';
import { bodiless, type Serve } from '../http/exchange.js';
import { scrapeHandler } from '../http/metrics/scrape.js';
import { repairFamilies, repairingPort, stoppedPeerPort } from '../http/repair.js';
import type { Assembled } from '../member/assembly.js';
import type { LifecycleLink } from '../member/lifecycle/boundary.js';
import type { Ending } from '../member/lifecycle/lifecycle.js';
import { type SupervisedMachine, Supervisor } from '../member/lifecycle/supervisor.js';
import type { MemberOptions } from '../member/options.js';
import type { PeerConnection } from '../member/repair/contacts.js';
import type { RepairDirectory } from '../member/repair/directory.js';
import type { Damage } from '../member/repair/status.js';
import type { PeerEvents } from '../net/peers/peer-setup.js';
import type { PeerTransport } from '../net/peers/transport.js';
import type { Server } from '../server/server.js';
import type { Host } from './host.js';
import type { Ports } from './ports.js';
import { failureOf } from './repair/damage-advice.js';
import { rebuildFileIntake, rebuildIntake } from './repair/repair-intake.js';

/** One run of a server, from its creation until it stops or halts. */
export interface Run {
  readonly server: Server;
  serveClients(): void;
  /** Closes a halted server's files and peer connections. The ports stay open. */
  release(): Promise<void>;
  /** Shuts down gracefully and closes the ports. */
  stop(handsOver: boolean): Promise<void>;
}

export interface SupervisedHostParts {
  readonly directory: RepairDirectory | undefined;
  readonly ports: Ports;
  readonly log: Logger;
  readonly counters: DiskCounters;
  readonly member: Pick<MemberOptions, 'heartbeatMs' | 'electionMs' | 'autoRepair'>;
  readonly isForced: boolean;
  readonly isBackground: boolean;
  transport(identity: Identity, events: PeerEvents): PeerTransport;
  open(link: LifecycleLink): Promise<Run>;
  /** Closes the resources shared by all runs. `Run.stop` closes them too. */
  close(): Promise<void>;
}

/** Resolves when a server runs or the member has halted. Rejects if it cannot start. */
export async function superviseHost(parts: SupervisedHostParts): Promise<Host> {
  const machine = new HostMachine(parts);
  await machine.begun.promise;
  return {
    get server() {
      return machine.server;
    },
    clientUrls: parts.ports.clientUrls,
    ready: machine.ready.promise,
    left: machine.left.promise,
    stop() {
      machine.supervisor.report({ kind: 'end', ending: { why: 'asked' } });
      return machine.stopped.promise;
    },
  };
}

class HostMachine implements SupervisedMachine {
  readonly supervisor: Supervisor;
  readonly begun = deferred();
  readonly ready = deferred();
  readonly left = deferred();
  readonly stopped = deferred();
  readonly #parts: SupervisedHostParts;
  readonly #ticker: NodeJS.Timeout;
  readonly #peerPort: Serve;
  #run: Run | undefined;
  #peers: PeerTransport | undefined;
  #clients: 'unserved' | 'served' | 'turnedAway' = 'unserved';

  constructor(parts: SupervisedHostParts) {
    const { directory, log, member } = parts;
    this.#parts = parts;
    const stored = directory && { directory, files: stoppedFiles(nodeIo, directory.options, this.#fail) };
    this.supervisor = new Supervisor({ machine: this, stored, log, electionMs: member.electionMs });
    this.#peerPort = stoppedPeerPort(this.supervisor);
    this.#ticker = setInterval(() => this.#attempt(() => this.supervisor.tick()), member.heartbeatMs);
    if (parts.isBackground) this.#ticker.unref();
    this.supervisor.start(parts.isForced);
  }

  get server(): Server {
    check(this.#run !== undefined, 'a member that is ready has a server');
    return this.#run.server;
  }

  get assembled(): Assembled | undefined {
    return this.#run?.server.assembled;
  }

  nowMs(): number {
    return performance.now();
  }

  damageOf(cause: unknown): Damage | undefined {
    const { directory } = this.#parts;
    return directory && damageIn(cause, directory);
  }

  open(done: (failure?: { readonly cause: unknown }) => void): void {
    const { ports, directory } = this.#parts;
    const opened = (run: Run) => {
      this.#run = run;
      // Resume a repair that a crash interrupted.
      if (directory?.progress.isActive === true) this.standBy();
      if (this.#clients === 'unserved') ports.serveMetrics(run.server.http.metrics);
      run.server.start();
      this.begun.resolve();
      done();
    };
    this.#parts
      .open(this.supervisor)
      .then(opened, (cause: unknown) => done({ cause }))
      .catch(this.#fail);
  }

  serveClients(): void {
    this.#clients = 'served';
    this.#run?.serveClients();
    this.ready.resolve();
  }

  standBy(): void {
    const { ports, directory } = this.#parts;
    if (this.#clients === 'turnedAway') return;
    this.#clients = 'turnedAway';
    const describe = () => this.supervisor.describe();
    const families = () => repairFamilies({ counts: directory?.progress.counts, status: describe().repair });
    const ownMetrics = bodiless(scrapeHandler(families, undefined));
    const serve = repairingPort(describe, (exchange) => (this.#run?.server.http.metrics ?? ownMetrics)(exchange));
    ports.serveMetrics(serve);
    ports.standBy(serve);
    this.begun.resolve();
  }

  connect(): PeerConnection {
    const { directory, counters, ports } = this.#parts;
    check(directory?.identity !== undefined, 'a member with peers has a stored identity');
    const transport = this.#parts.transport(directory.identity, {
      received: (message) => this.#attempt(() => this.supervisor.received(message)),
      unreachable() {},
      removedByPeer: () => this.supervisor.report({ kind: 'end', ending: { why: 'removed' } }),
      receiveDatabase: (index, transfer) => rebuildIntake({ io: nodeIo, directory, counters }, index, transfer),
      receiveFiles: () => rebuildFileIntake({ io: nodeIo, directory, counters }),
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

  stop(ending: Ending): void {
    const { directory, member, ports } = this.#parts;
    const failure = failureOf(ending, { directory, autoRepair: member.autoRepair, hasServer: this.#run !== undefined });
    clearInterval(this.#ticker);
    // If the data must not be served, all sockets are closed before this returns, so that no further call is answered.
    if (failure !== undefined) void ports.close();
    const settle = () => {
      // `left` does not settle when the caller stops the member.
      for (const each of ending.why === 'asked' ? [] : [this.begun, this.ready, this.left]) {
        if (failure === undefined) each.resolve();
        else each.reject(failure);
      }
    };
    Promise.resolve()
      .then(() => this.#peers?.stop())
      .then(() => this.#run?.stop(ending.why === 'asked') ?? this.#parts.close())
      .finally(settle)
      .then(this.stopped.resolve, this.stopped.reject);
  }

  /** Runs a repair step. A disk failure stops the member, but must not crash a program that embeds it. */
  #attempt(act: () => void): void {
    try {
      act();
    } catch (cause) {
      this.#fail(cause);
    }
  }

  readonly #fail = (cause: unknown): void => this.supervisor.failed(cause);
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
