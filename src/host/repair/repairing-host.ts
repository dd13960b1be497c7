/**
 * Keeps a member's process and ports alive while its server is replaced for a repair.
 *
 *     start -+-> server runs -+-> left, or stopped
 *       ^    |  damage        |  damage
 *       |    v                v
 *       +-- `rebuild`, while the ports say that the member is being repaired --> refused
 */
import { check } from '../../base/check.js';
import { Unservable } from '../../base/unservable.js';
import { DamagedFile } from '../../disk/damage.js';
import { damageIn } from '../../disk/repair-directory.js';
import { bodiless, type Serve } from '../../http/exchange.js';
import { scrapeHandler } from '../../http/metrics/scrape.js';
import { repairFamilies, repairingPort, stoppedPeerPort } from '../../http/repair.js';
import type { RepairDirectory } from '../../member/repair/directory.js';
import { stoppedReport } from '../../member/repair/rebuild.js';
import type { RepairHost } from '../../member/repair/repair.js';
import type { Server } from '../../server/server.js';
import type { Host } from '../host.js';
import { handleBeforeCrash } from '../process/crash.js';
import { adviceFor, adviceWithoutRepair } from './damage-advice.js';
import { type RebuildingParts, rebuild } from './rebuilding.js';

/** One server, from its start until it stops or finds damage. */
export interface Run extends Host {
  /** Closes the files and the connections to peers of a server that has halted. The ports stay open. */
  release(): Promise<void>;
}

export interface RepairingHostParts extends Omit<RebuildingParts, 'identity' | 'peerPort' | 'signal'> {
  /** `--auto-repair`. */
  readonly autoRepair: boolean;
  start(repairHost: RepairHost): Promise<Run>;
  /** Closes what all runs share. A run that stops does that by itself. */
  close(): Promise<void>;
}

export class RepairingHost implements Host {
  readonly ready: Promise<void>;
  readonly left: Promise<void>;
  readonly #parts: RepairingHostParts;
  readonly #directory: RepairDirectory;
  readonly #stopped = new AbortController();
  readonly #peerPort: Serve;
  #run: Run | undefined;
  /** Settles when a server runs, or none will. */
  #changing: Promise<unknown> = Promise.resolve();
  #stopping: Promise<void> | undefined;
  #hasServed = false;
  #isStandingBy = false;
  #onBegun = () => {};
  #onReady = () => {};

  /** Resolves when a server runs or a repair has begun. Rejects if the member cannot start. */
  static start(parts: RepairingHostParts): Promise<Host> {
    return new Promise((resolve, reject) => {
      const host: RepairingHost = new RepairingHost(parts);
      host.#onBegun = () => resolve(host);
      host.left.catch(reject);
    });
  }

  private constructor(parts: RepairingHostParts) {
    this.#parts = parts;
    this.#directory = parts.directory;
    this.#peerPort = stoppedPeerPort(() => stoppedReport(parts.directory));
    this.left = Promise.resolve().then(() => this.#live());
    this.ready = new Promise((resolve, reject) => {
      this.#onReady = resolve;
      this.left.then(resolve, reject);
    });
    this.ready.catch(() => {});
  }

  get server(): Server {
    check(this.#run !== undefined, 'a member that is ready has a server');
    return this.#run.server;
  }

  get clientUrls(): readonly string[] {
    return this.#parts.ports.clientUrls;
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    this.#stopped.abort();
    await this.#changing.catch(() => {});
    await (this.#run?.stop() ?? this.#parts.close());
  }

  async #live(): Promise<void> {
    const forget = handleBeforeCrash((cause) => this.#caught(cause));
    this.#stopped.signal.addEventListener('abort', forget);
    try {
      const damage = this.#directory.damageAtStart();
      if (damage !== undefined) this.#directory.begin(damage);
      for (let isDamaged = damage !== undefined; ; isDamaged = true) {
        let halted = () => {};
        const whenHalted = new Promise<'halted'>((resolve) => {
          halted = () => resolve('halted');
        });
        const changing = this.#change(isDamaged, halted);
        this.#changing = changing;
        await changing;
        // As without repairs, `left` does not settle when the caller stops the member.
        if ((await Promise.race([this.#run?.left ?? new Promise(() => {}), whenHalted])) !== 'halted') return;
        if (this.#stopped.signal.aborted) await new Promise(() => {});
      }
    } catch (cause) {
      await this.stop();
      throw cause;
    } finally {
      forget();
    }
  }

  /** Repairs the files as often as it takes, and starts a server on them. */
  async #change(isDamaged: boolean, halted: () => void): Promise<void> {
    const directory = this.#directory;
    const damageOf = (cause: unknown) => damageIn(cause, directory);
    if (isDamaged) await this.#rebuild();
    while (!this.#stopped.signal.aborted) {
      try {
        return this.#follow(await this.#parts.start({ directory, damageOf, halted }));
      } catch (cause) {
        const damage = damageOf(cause);
        if (damage === undefined) throw cause;
        if (!directory.canRepair) throw new DamagedFile(damage.path, damage.error, { cause, advice: this.#advice });
        directory.begin(damage);
      }
      await this.#rebuild();
    }
  }

  #follow(run: Run): void {
    this.#run = run;
    // A start after a crash continues its repair.
    if (this.#directory.progress.isActive) this.#standBy();
    const served = () => {
      this.#hasServed = true;
      this.#isStandingBy = false;
      this.#onReady();
    };
    // `left` reports a refusal.
    run.ready.then(served, () => {});
    this.#onBegun();
  }

  async #rebuild(): Promise<void> {
    const { identity, progress } = this.#directory;
    check(identity !== undefined, 'only a member that has run is repaired');
    const halted = this.#run;
    this.#run = undefined;
    this.#standBy();
    this.#parts.ports.servePeers(this.#peerPort);
    this.#onBegun();
    await halted?.release();
    const refusal = await rebuild({ ...this.#parts, identity, peerPort: this.#peerPort, signal: this.#stopped.signal });
    if (refusal === undefined) return;
    const { path = '', error = '' } = progress.status ?? {};
    const advice = adviceWithoutRepair(this.#directory);
    const damage = new DamagedFile(path || this.#directory.options.memberFolder, `${error}; not repaired: ${refusal}`, {
      advice,
    });
    throw this.#hasServed ? new Unservable(`${damage.path}: ${damage.what}`, advice) : damage;
  }

  get #advice(): string {
    return adviceFor(this.#directory, this.#parts.autoRepair);
  }

  #standBy(): void {
    if (this.#isStandingBy) return;
    this.#isStandingBy = true;
    const directory = this.#directory;
    const ownMetrics = bodiless(scrapeHandler(() => repairFamilies(directory.progress), undefined));
    const serve = repairingPort(
      () => this.#run?.server.assembled.repair.describe() ?? stoppedReport(directory),
      (exchange) => (this.#run?.server.http.metrics ?? ownMetrics)(exchange),
    );
    this.#parts.ports.serveMetrics(serve);
    this.#parts.ports.standBy(serve);
  }

  /** Catches damage that was found where no guard is. Returns false if the process must end. */
  #caught(cause: unknown): boolean {
    const damage = damageIn(cause, this.#directory);
    if (damage === undefined) return false;
    if (this.#run?.server.assembled.repair.report(damage) ?? this.#isStandingBy) return true;
    this.#parts.log.error('the damaged file is not repaired', { path: damage.path, 'what-to-do': this.#advice });
    return false;
  }
}
