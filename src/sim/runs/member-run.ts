/**
 * Runs of one simulated member. It repeatedly starts, serves clients and exits, while the checker watches.
 *
 *     simulate(seed)              some processes, each ended by a power failure, a kill or a stop, as the seed decides
 *     crashEverywhere(seed)       one small workload, repeated with a power failure at every call of its disk
 */
import { Random } from '../../base/random.js';
import { DamagedFile } from '../../disk/damage.js';
import { assert, Violation } from '../checkers/checker.js';
import { debtOf } from '../checkers/debt.js';
import { Inspection } from '../checkers/inspection.js';
import { hasQuotas } from '../checkers/quota-usage.js';
import { SoloChecker } from '../checkers/solo-checker.js';
import { Clients } from '../clients/clients.js';
import { isOrdinary, ordinaryOptions } from '../clients/ordinary-client.js';
import { firstDetectingSeed } from '../faults/detection.js';
import { type Fault, type MemberFault, memberViolations } from '../faults/faults.js';
import { type CrashMode, SimCrash } from '../machine/disk.js';
import { addPathCounts, noPathCounts, type PathCounts } from '../machine/engine-paths.js';
import { SimHost } from '../machine/host.js';
import { SimWorld, storeSizes, type WorldOptions } from '../machine/world.js';
import { drawSizes, withSizes } from './sizes.js';

const modes: readonly CrashMode[] = ['drop', 'keep', 'tear'];
/** Torn writes find the most faults, so they are drawn more often. */
const anyMode: readonly CrashMode[] = ['drop', 'keep', 'tear', 'tear', 'tear'];

export interface Totals extends PathCounts {
  runs: number;
  crashes: number;
  starts: number;
  snapshots: number;
  repairs: number;
  entries: number;
  answers: number;
  unknown: number;
  watchEvents: number;
  compactions: number;
  expired: number;
  /** The number of keys alive at the end. */
  keys: number;
  /** The number of starts that used the index saved by the last stop. */
  indexesKept: number;
}

export function noTotals(): Totals {
  const none = { runs: 0, crashes: 0, starts: 0, snapshots: 0, repairs: 0, entries: 0 };
  return {
    ...none,
    ...noPathCounts(),
    answers: 0,
    unknown: 0,
    watchEvents: 0,
    compactions: 0,
    expired: 0,
    keys: 0,
    indexesKept: 0,
  };
}

/** The result of running a process: it still runs, or it has crashed. */
type ProcessResult = { readonly host: SimHost } | 'crashed';

class Run {
  readonly random: Random;
  readonly world: SimWorld;
  readonly checker: SoloChecker;
  readonly clients: Clients;
  crashes = 0;

  constructor(seed: number, fault: Fault) {
    this.random = new Random(seed);
    const [world, options] = [this.random.fork(), worldOptions(this.random.fork(), fault)];
    this.world = new SimWorld(world, {
      ...options,
      hasQuotas: hasQuotas(seed),
      ...(isOrdinary(seed) && ordinaryOptions),
    });
    const nowMs = () => this.world.nowMs;
    this.checker = new SoloChecker(nowMs);
    this.clients = new Clients(this.random.fork(), this.checker, nowMs, { ordinary: isOrdinary(seed) });
  }

  /** Starts a process and works for some turns, unless the power fails at the disk call `crashAt`, counted from now. */
  async runProcess(turns: number, crashAt: number, inspect: boolean): Promise<ProcessResult> {
    const { world, clients } = this;
    let host: SimHost | undefined;
    world.disk.crashAtCall = world.disk.calls + crashAt;
    try {
      const proc = await SimHost.start(world, this.checker, (assembled) => this.checker.states.onStart(assembled));
      host = proc;
      await proc.until(() => proc.ready, 'a member that serves');
      clients.switchTo(proc);
      if (inspect) await this.inspect(proc);
      for (let turn = 0; turn < turns; turn++) await this.#turn(proc);
      return { host: proc };
    } catch (error) {
      if (!(error instanceof SimCrash)) throw error;
      // Responses sent before the power failure count.
      if (host !== undefined) clients.poll(host);
      return 'crashed';
    }
  }

  async #turn(host: SimHost): Promise<void> {
    this.clients.step();
    await host.turn();
    this.clients.poll(host);
    this.checker.states.poll(host);
  }

  async inspect(host: SimHost): Promise<void> {
    await host.settle();
    await new Inspection(host, this.checker, this.random).run();
  }

  crash(mode: CrashMode): void {
    this.crashes++;
    this.world.crash(mode);
  }

  /**
   * Ends the run with a fault-free process and a clean restart. After each start, checks that no data is lost and that
   * clients are served.
   */
  async end(turns: number): Promise<void> {
    const result = await this.runProcess(turns, Number.POSITIVE_INFINITY, true);
    if (result === 'crashed') throw new Error('the power did not fail');
    await this.#awaitIdle(result.host);
    const hasNoDebt = () => {
      this.clients.poll(result.host);
      return debtOf(result.host, this.world) === undefined;
    };
    await result.host.until(hasNoDebt, 'the end of the background work');
    await this.#awaitIdle(result.host);
    await result.host.stopSolo();
    this.world.kill();
    const again = await this.runProcess(0, Number.POSITIVE_INFINITY, true);
    if (again === 'crashed') throw new Error('the power did not fail');
    await this.#awaitIdle(again.host);
    if (this.random.oneIn(3)) await this.#expireLeases(again.host);
  }

  /** Lets time pass without renewals. Every lease must expire and delete its keys. */
  async #expireLeases(host: SimHost): Promise<void> {
    this.world.nowMs += 20_000;
    await host.until(() => {
      this.clients.poll(host);
      return this.checker.model.leases.size === 0 && host.isIdle;
    }, 'the end of all leases');
  }

  /** Waits until all clients have their responses and every watch has caught up. */
  async #awaitIdle(host: SimHost): Promise<void> {
    const { clients, checker } = this;
    await host.until(() => {
      clients.poll(host);
      return !clients.waiting && host.isIdle && clients.watches.all.every((watch) => watch.caughtUp);
    }, 'clients that have been answered');
    assert(checker.revision === host.assembled.member.revision, () => 'revisions differ at the end');
  }

  addTotals(totals: Totals): void {
    const { world, clients, checker } = this;
    const { starts, snapshots, repairs, indexesKept } = world.counts;
    totals.runs++;
    totals.crashes += this.crashes;
    totals.starts += starts;
    totals.snapshots += snapshots;
    addPathCounts(totals, world.paths);
    totals.repairs += repairs;
    totals.entries += checker.lastIndex;
    totals.answers += clients.responses;
    totals.unknown += clients.unknownOutcomes;
    for (const { events } of clients.watches.all) totals.watchEvents += events;
    if (checker.model.store.compacted > 0) totals.compactions++;
    totals.expired += checker.expired;
    totals.indexesKept += indexesKept;
    totals.keys += checker.model.store.keysOf('', '', checker.revision).length;
  }
}

/** Runs one seed. Nothing damages the disk here, so any damage that the member finds is a lost write. */
export async function simulate(seed: number, totals: Totals, fault: Fault = 'none'): Promise<void> {
  try {
    const sizes = drawSizes(new Random(seed + 0x30000), isOrdinary(seed) ? 64 : 1);
    await withSizes(sizes, () => simulateProcesses(seed, totals, fault));
  } catch (cause) {
    throw cause instanceof DamagedFile ? new Violation(`a read finds damage: ${cause.message}`, { cause }) : cause;
  }
}

async function simulateProcesses(seed: number, totals: Totals, fault: Fault): Promise<void> {
  const run = new Run(seed, fault);
  const { random } = run;
  const long = random.oneIn(4);
  const calls = long ? [100, 300, 1000, 3000] : [100, 300, 600];
  for (let processes = 1 + random.below(long ? 6 : 2); processes > 0; processes--) {
    const turns = 10 + random.below(long ? 120 : 50);
    if (random.oneIn(3)) failDuringLogWrite(run);
    const result = await run.runProcess(turns, 1 + random.below(random.pick(calls)), random.oneIn(3));
    if (result === 'crashed' || random.oneIn(3)) run.crash(random.pick(anyMode));
    else if (random.oneIn(2)) run.world.kill();
    else await stop(run, result.host);
  }
  run.world.disk.fails = () => undefined;
  await run.end(30);
  run.addTotals(totals);
}

/** Returns the first seed whose run reports a violation expected of the fault. Throws if a run fails in another way. */
export async function seedThatShows(fault: MemberFault, seeds: Iterable<number>): Promise<number | undefined> {
  return firstDetectingSeed(memberViolations[fault], seeds, (seed) => simulate(seed, noTotals(), fault));
}

/**
 * Cuts the power during a long WAL write, which a crash at a random call would seldom tear. Zero-filling the next
 * segment does not count.
 */
function failDuringLogWrite({ world: { disk }, random }: Run): void {
  disk.fails = ({ kind, path, bytes = 0 }) => {
    if (kind === 'write' && path.endsWith('.wal') && bytes > 300 && random.oneIn(2)) disk.isOff = true;
    return undefined;
  };
}

/** Stops the process. The power may fail during that too. */
async function stop(run: Run, host: SimHost): Promise<void> {
  try {
    await host.stopSolo();
    run.world.kill();
  } catch (error) {
    if (!(error instanceof SimCrash)) throw error;
    run.crash(run.random.pick(anyMode));
  }
}

export interface CrashPoint {
  readonly call: number;
  readonly mode: CrashMode;
}

/** Repeats the workload with a power failure at every disk call, in every mode. `only` selects a single run. */
export async function crashEverywhere(
  seed: number,
  totals: Totals,
  fault: Fault = 'none',
  only?: CrashPoint,
): Promise<void> {
  for (const mode of modes)
    for (let call = 1, crashed = true; crashed; call++) {
      if (only !== undefined && (only.call !== call || only.mode !== mode)) {
        if (call > only.call || only.mode !== mode) break;
        continue;
      }
      try {
        crashed = await crashAt(seed, { call, mode }, totals, fault);
      } catch (cause) {
        const text = cause instanceof Error ? cause.message : String(cause);
        throw new Error(`call ${call}, ${mode}: ${text}`, { cause });
      }
    }
}

/** Runs the workload with a power failure at disk call `call`. Returns false if it makes fewer calls. */
async function crashAt(seed: number, { call, mode }: CrashPoint, totals: Totals, fault: Fault): Promise<boolean> {
  const run = new Run(seed, fault);
  const crashed = (await run.runProcess(40, call, false)) === 'crashed';
  run.crash(mode);
  // Half of the runs crash a second time, while the member starts or soon after.
  const secondCrashRandom = new Random(seed * 1000 + call);
  if (secondCrashRandom.oneIn(2)) {
    await run.runProcess(10, 1 + secondCrashRandom.below(80), true);
    run.crash(secondCrashRandom.pick(anyMode));
  }
  await run.end(8);
  run.addTotals(totals);
  return crashed;
}

function worldOptions(random: Random, fault: Fault): WorldOptions {
  return {
    fault,
    snapshotCount: 5 + random.below(random.pick([5, 16, 40])),
    catchUpEntries: random.below(8),
    segmentBytes: random.pick([1024, 2048, 4096]),
    ...storeSizes(random),
    walsMax: 1 + random.below(3),
    snapshotsMax: 1 + random.below(3),
    compactionBatchLimit: random.pick([2, 5, 1000]),
    diskPace: random.pick([4, 8, 16]),
    member: { sliceCost: random.pick([40, 400, 8000]) },
  };
}
