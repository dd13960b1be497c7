/**
 * One process that runs a production server on a simulated machine. It opens and replays the log, reads the values,
 * starts raft and offers the services.
 *
 * A process without peers is driven by `turn()`. In a cluster, the schedule calls `tick`, `diskTurn` and `endTurn`, and
 * the network calls the member directly. A `SimCrash` thrown from any call means that the power has failed, and a
 * `DiskFailure` that the process has ended itself.
 */

import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { Histogram, HistogramsBy } from '../../base/histogram.js';
import type { MemberId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import type { Assembled } from '../../member/assembly.js';
import type { LifecycleLink } from '../../member/lifecycle/boundary.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import { type MemberOptions, memberDefaults, requestDefaults } from '../../member/options.js';
import type { PeerAnswer, PeerRequest } from '../../member/peers/peers.js';
import { sampleOf } from '../../member/repair/snapshot-history.js';
import type { World } from '../../member/world.js';
import type { ProcessView } from '../../server/endpoints.js';
import { plainPasswords } from '../../server/fixtures/plain-passwords.js';
import { RecordingCall } from '../../server/fixtures/recording-call.js';
import { Server, type ServerOptions } from '../../server/server.js';
import type { Message } from '../../wire/raftpb/types.js';
import type { SnapDirectory } from '../../wire/wal/snap-directory.js';
import { rule } from '../checkers/checker.js';
import { promisesSettled } from '../schedule.js';
import { answerPeer, type PeerProcess } from './peer-process.js';
import type { ReceivedDatabases } from './received.js';
import { SimStorage } from './storage.js';
import { SimDamage, type SimValues } from './values.js';
import type { LogObserver, SimWorld } from './world.js';

const indexOptions = { chunkPagesLog2: 6, chunkRecordsLog2: 10 };
/** The time of day at which a simulation begins. */
export const startedWallMs = 1_700_000_000_000;
/** A process that has not started or settled after this many turns never will. */
const turnsMax = 20_000;

export class SimHost implements PeerProcess {
  /** The server that production runs. */
  readonly server: Server;
  readonly #world: SimWorld;
  readonly #storage: SimStorage;
  readonly #startedMs: number;
  /** Undefined until the server has been assembled. */
  #alive: Assembled | undefined;
  #nextTickMs: number;
  #stalledToMs = 0;
  #stopped = false;

  /** `assembled` is called with the host before the member does anything. */
  constructor(
    world: SimWorld,
    witness: LogObserver,
    assembled: (host: SimHost) => void = () => {},
    link?: LifecycleLink,
  ) {
    const directory = link?.directory;
    const within = (done: () => void) => () => this.assembled.boundary.run(done);
    const { options, site } = world;
    this.#world = world;
    this.#startedMs = world.nowMs;
    const changed = witness.changed?.bind(witness);
    const storage = new SimStorage(
      world,
      {
        recovered: (log) => witness.recovered(log, directory?.abstains),
        persisted: (batches) => this.#persisted(batches),
        changed: changed && ((digest) => changed((this.#alive?.member.applied ?? -1) + 1, digest)),
      },
      directory,
    );
    this.#storage = storage;
    const port: World = {
      nowMs: () => this.clockMs * (options.fault === 'clockTooFast' ? 2 : 1),
      wallMs: () => Math.floor(startedWallMs + world.nowMs + world.wallOffsetMs),
      random: (below) => world.random.below(below),
      persist: (batch) => {
        witness.appended(batch);
        storage.append(batch);
      },
      saveSnapshot: (snapshot, done) => storage.saveSnapshot(snapshot, within(done)),
      release: (index) => storage.release(index),
      sampleReceived: (index, revision) =>
        storage.databases.has(index) ? sampleOf(storage.databases.open(index), revision) : undefined,
      restore: (index, done) => storage.restore(index, within(done)),
      ...site.network.begin(this),
      values: storage.values,
      logFiles: storage.logFiles,
    };
    this.server = new Server(serverOptions(world), {
      world: port,
      log: silentLogger,
      recovered: storage.recovered,
      founders: () => site.founders,
      known: site.known,
      index: indexOptions,
      savedIndex: world.values.index.load(storage.values, indexOptions),
      around: noProcess,
      defragment: (done) => done(undefined),
      passwords: plainPasswords,
      link,
    });
    if (options.fault === 'votesTooEarly') this.assembled.member.node.abstains = false;
    if (options.fault === 'conflictIgnored') this.assembled.member.historyGuard = undefined;
    if (options.fault === 'abstainerCounted') this.assembled.repair.survey = (done) => done(new Map());
    this.#alive = this.assembled;
    this.#nextTickMs = world.nowMs + world.random.below(memberDefaults.heartbeatMs);
    assembled(this);
    this.server.start();
  }

  get assembled(): Assembled {
    return this.server.assembled;
  }

  /** What the log held when the process started. */
  get recovered(): RecoveredLog {
    return this.#storage.recovered;
  }

  get values(): SimValues {
    return this.#storage.values;
  }

  get databases(): ReceivedDatabases {
    return this.#storage.databases;
  }

  get snaps(): SnapDirectory {
    return this.#storage.snaps;
  }

  get id(): MemberId {
    return this.#world.site.own.id;
  }

  /** How far the machine's clock advances while the world's clock advances by 1. */
  get rate(): number {
    return this.#world.clockRate;
  }

  /** Milliseconds since the process started, by the machine's own clock. */
  get clockMs(): number {
    return (this.#world.nowMs - this.#startedMs) * this.#world.clockRate;
  }

  /** Whether the member serves, which it does once it has published itself. */
  get ready(): boolean {
    return this.assembled.background.publication.done && !this.assembled.boundary.isHalted;
  }

  /** Whether no work is in progress. */
  get atRest(): boolean {
    return this.quiet && this.assembled.member.pendingProposals === 0;
  }

  /** Whether no work is in progress except requests that wait for the cluster. */
  get quiet(): boolean {
    const { member, hub, store, restoring } = this.assembled;
    return this.#world.disk.idle && !hub.isBehind && store.compactor.idle && !restoring.active && !member.isApplying;
  }

  /** Opens a client's call of a method. */
  call(path: string, headers: Readonly<Record<string, string>> = {}): RecordingCall {
    const method = this.server.services.methods.get(path);
    if (method === undefined) throw new Error(`there is no ${path}`);
    return new RecordingCall(method, path, headers);
  }

  /**
   * Runs one turn of the event loop: some time passes, the disk completes some calls, and the member handles the
   * results.
   */
  async turn(): Promise<void> {
    const world = this.#world;
    const { random } = world;
    world.nowMs += random.oneIn(40) ? random.below(2000) : random.below(30);
    if (world.nowMs >= this.#nextTickMs) {
      this.#nextTickMs = world.nowMs + memberDefaults.heartbeatMs;
      this.tick();
    }
    // Sometimes the disk stalls for a while, so that many batches are combined into one write.
    if (random.oneIn(30)) this.#stalledToMs = world.nowMs + random.below(600);
    if (world.nowMs >= this.#stalledToMs)
      for (let turns = random.below(world.options.diskPace); turns > 0; turns--) {
        this.#world.disk.turn();
        await promisesSettled();
      }
    this.endTurn();
    await promisesSettled();
  }

  /** Runs turns until `holds` returns true. */
  async until(holds: () => boolean, what: string): Promise<void> {
    for (let turns = 0; !holds(); turns++) {
      rule(turns < turnsMax, () => `timed out waiting for: ${what}`);
      await this.turn();
    }
  }

  /** Runs `act` at once, because nothing else runs at the same time. */
  reach(act: () => void): void {
    act();
  }

  async settle(): Promise<void> {
    await this.until(() => this.atRest, 'a member at rest');
  }

  /** Transfers leadership, as the production host does before it stops. */
  beforeStop(done: () => void): void {
    this.server.handOver(done);
  }

  /** Stops as the production host does. */
  stop(): void {
    const { member, restoring, store } = this.assembled;
    this.server.stop();
    if (this.assembled.boundary.isHalted) return;
    let finished = false;
    this.server.finish(() => {
      finished = true;
    });
    while (this.#world.disk.turn());
    check(finished, 'what is applied is made durable at the end');
    try {
      if (!restoring.active) this.#world.values.index.save(store);
    } catch (cause) {
      // A real member also stops without a new index if it cannot read a value.
      if (!(cause instanceof SimDamage)) throw cause;
    }
    const hardState = member.takeUnwrittenHardState();
    // The member has stopped. It must not be told about the write that follows, because it did not request it.
    this.#stopped = true;
    this.#storage.close(hardState);
  }

  #persisted(batches: number): void {
    if (!this.#stopped) this.server.persisted(batches);
  }

  /** Called when one heartbeat interval has passed by the machine's clock. */
  tick(): void {
    this.server.tick();
    if (this.#world.random.oneIn(3)) this.#storage.purge();
  }

  isUnary(path: string): boolean {
    return this.server.services.methods.get(path)?.kind === 'unary';
  }

  received(message: Message): void {
    this.server.received(message);
  }

  /** Handles a snapshot message and its database. Calls `done` when the database has been accepted. */
  receivedSnapshot(message: Message, database: Bytes, done: () => void): void {
    const { snapshot } = message;
    check(snapshot !== undefined, 'a snapshot message carries one');
    this.databases.keep(snapshot.metadata.index, database, () => {
      this.received(message);
      done();
    });
  }

  serve(request: PeerRequest, answer: (answer: PeerAnswer) => void): void {
    answerPeer(this.server.http.peer, request, answer);
  }

  isRemoved(id: MemberId): boolean {
    return this.assembled.members.isRemoved(id);
  }

  removedByPeer(): void {
    this.assembled.departure.removedByPeer();
  }

  unreachable(id: MemberId): void {
    this.assembled.member.unreachable(id);
  }

  /**
   * Ends a turn, after all its input has arrived. Returns the number of milliseconds until there is more work: 0 for at
   * once, `Infinity` for none.
   */
  endTurn(): number {
    this.server.endTurn();
    const { options, values } = this.#world;
    // Before the first commit no applied index is recorded, and the member would fail before its data can be compared.
    const commitsPart = options.fault === 'partCommitted' && values.durable.length > 0;
    if (commitsPart && this.assembled.store.isChanging) this.values.commit(() => {});
    return this.server.work();
  }

  /** Completes one disk call. Returns false if there is none. */
  diskTurn(): boolean {
    return this.#world.disk.turn();
  }
}

/** The process metrics of a simulated server, which has no process of its own. */
export const noProcess: ProcessView = {
  argv: [],
  fdLimit: 0,
  stats: () => ({
    cpuSeconds: 0,
    openFds: 0,
    maxFds: 0,
    residentBytes: 0,
    virtualBytes: 0,
    virtualBytesMax: 0,
    startTimeSeconds: 0,
    receivedBytes: 0,
    sentBytes: 0,
    heapUsedBytes: 0,
    heapTotalBytes: 0,
    heapLimitBytes: 0,
    memoryLimitBytes: 0,
    externalBytes: 0,
    collectionSeconds: new HistogramsBy([]),
    loopDelaySeconds: new Histogram([]),
    loopBusySeconds: 0,
    clientConnections: 0,
    waitingPasswords: 0,
    nodeVersion: '',
  }),
  memoryStats: () => ({}),
  timeAgo: () => '',
};

function serverOptions(world: SimWorld): ServerOptions {
  return {
    member: memberOptions(world),
    maxTxnOps: requestDefaults.maxTxnOps,
    progressNotifyMs: 5000,
    warningUnaryMs: Number.POSITIVE_INFINITY,
    grpc: {},
    endpoints: { rules: { cors: ['*'], hostWhitelist: ['*'] }, extensiveMetrics: false, gateway: true, features: [] },
    httpApart: false,
    bodyBytesMax: 1 << 20,
  };
}

function memberOptions({ options, site }: SimWorld): MemberOptions {
  const { snapshotCount, catchUpEntries, compactionBatchLimit } = options;
  return {
    ...memberDefaults,
    // Frequent commits make it likely that a fault hits one.
    commitShareMax: 0.1,
    memberId: site.own.id,
    clusterId: site.clusterId,
    name: site.own.name,
    clientUrls: ['http://localhost:2379'],
    snapshotCount,
    catchUpEntries,
    compactionBatchLimit,
    ...options.member,
  };
}
