/**
 * Runs a member's lifecycle state machine for the life of the process, and executes its effects one at a time.
 * `lifecycle.ts` makes the decisions. `host/` and `sim/` each implement `SupervisedMachine`.
 */

import { check } from '../base/check.js';
import type { Logger } from '../base/logger.js';
import type { Damage } from '../member/ports/damage.js';
import type { ErrorBoundary } from '../member/ports/error-boundary.js';
import type { Mode } from '../member/ports/mode.js';
import type { Message } from '../wire/raftpb/types.js';
import { ConflictAlarm } from './conflict-alarm.js';
import type { RepairDirectory } from './damage/directory.js';
import { type RepairStatus, waitingStatus } from './damage/status.js';
import {
  type Effect,
  firstTransition,
  type Lifecycle,
  type LifecycleEvent,
  type LifecycleInputs,
  type StopReason,
  type Transition,
  transition,
} from './lifecycle/lifecycle.js';
import type { LifecycleLink } from './lifecycle/link.js';
import { type Examination, examine, type OfflineFiles } from './rebuild/examination.js';
import type { planRepair } from './rebuild/plan.js';
import { Rebuild } from './rebuild/rebuild.js';
import { type PeerConnection, RepairPeers } from './rebuild/repair-peers.js';
import type { RevisionRange, Revisions } from './rebuild/revisions.js';
import type { Repair } from './repair.js';
import { type RepairReport, stoppedReport } from './report.js';

export interface SupervisedMember {
  readonly mode: Mode;
  readonly boundary: ErrorBoundary;
  readonly repair: Repair;
}

export interface MemberStorage {
  readonly directory: RepairDirectory;
  readonly files: OfflineFiles;
}

/** The data directory has an empty log that an earlier start created under a different member ID. */
export class ForeignLogError extends Error {}

export interface SupervisedMachine {
  /** The current member. Defined from its assembly until `close`. */
  readonly member: SupervisedMember | undefined;
  nowMs(): number;
  damageOf(cause: unknown): Damage | undefined;
  /** Opens the files and starts a server. After a failure, nothing is left open. */
  open(done: (failure?: { readonly cause: unknown }) => void): void;
  serveClients(): void;
  /** Rejects clients, and responds to probes and peers from `Supervisor.describe`. */
  standBy(): void;
  /** Connects to peers without a server. Their messages go to `Supervisor.received`. */
  connect(): PeerConnection;
  /** Closes the halted server, or the connection from `connect`, if either is open. */
  close(done: () => void): void;
  /** Quarantines the log and the values. `done` receives the storage, reopened without them. */
  quarantine(wasRemoved: boolean, done: (storage: MemberStorage | undefined) => void): void;
  /** Asks the cluster to make this member a voter, if it is a learner. */
  promote(): void;
  end(reason: StopReason): void;
}

export interface SupervisorDeps {
  readonly machine: SupervisedMachine;
  /** Undefined if the member has no data directory. */
  readonly storage: MemberStorage | undefined;
  readonly replaces?: LifecycleInputs['replaces'];
  readonly readReplica?: LifecycleInputs['readReplica'];
  readonly log: Logger;
  readonly electionMs: number;
  /** Overrides the decision functions, so that the simulator can observe them and plant bugs. */
  readonly decisions?: { readonly transition: typeof transition; readonly planRepair: typeof planRepair };
}

export class Supervisor implements LifecycleLink {
  readonly #deps: SupervisorDeps;
  #storage: MemberStorage | undefined;
  #hasServed = false;
  #lifecycle: Lifecycle = { state: 'starting' };
  #effects: Effect[] = [];
  #isBusy = false;
  #repairPeers: RepairPeers | undefined;
  #examination: Examination | undefined;
  #task: Rebuild | ConflictAlarm | undefined;

  constructor(deps: SupervisorDeps) {
    this.#deps = deps;
    this.#storage = deps.storage;
  }

  get directory(): RepairDirectory | undefined {
    return this.#storage?.directory;
  }

  get lifecycle(): Lifecycle {
    return this.#lifecycle;
  }

  start(isForced = false): void {
    const { pendingDamage: damage, conflict } = this.directory ?? {};
    this.#enter(firstTransition({ damage, conflict, isForced }, this.#inputs()));
  }

  report(event: LifecycleEvent): void {
    const decide = this.#deps.decisions?.transition ?? transition;
    this.#enter(decide(this.#lifecycle, event, this.#inputs()));
  }

  /** Stops the member because an effect or a task has thrown and will never complete. */
  failed(cause: unknown): void {
    this.#deps.machine.member?.boundary.halt();
    this.#isBusy = false;
    this.report({ kind: 'end', reason: { kind: 'failed', cause } });
  }

  /** Called once per heartbeat interval. */
  tick(): void {
    this.report({ kind: 'tick' });
    this.#task?.tick();
  }

  damageOf(cause: unknown): Damage | undefined {
    return this.#deps.machine.damageOf(cause);
  }

  received(message: Message): void {
    if (this.#task instanceof Rebuild) this.#task.received(message);
  }

  /** The member's report about itself while it serves no clients. */
  describe(): RepairReport {
    const { member } = this.#deps.machine;
    const isRunning = member !== undefined && member.mode.current !== 'halted';
    const report = isRunning ? member.repair.describe() : stoppedReport(this.directory?.identity);
    const current = this.#lifecycle;
    const isDamageConfirmed = current.state === 'rebuilding' && this.#examination?.damage?.isReadError !== true;
    const revision = current.state === 'diverged' ? current.conflict.mark.revision : report.revision;
    return { ...report, revision, mayBeIntact: !isRunning && !isDamageConfirmed, repair: this.#status() };
  }

  /** Serves the readable revisions of damaged files to peers, unless this member's hash differs. */
  revisions(range: RevisionRange): Revisions | undefined {
    const current = this.#lifecycle;
    return 'damage' in current && current.damage.cause !== 'hash'
      ? this.#examination?.values.revisions(range)
      : undefined;
  }

  #status(): RepairStatus {
    const current = this.#lifecycle;
    const { progress, abstains = false } = this.directory ?? {};
    if (current.state === 'diverged') {
      const status = waitingStatus({ cause: 'hash', path: '', error: current.conflict.error }, false);
      return {
        ...status,
        isDiverged: true,
        detail: 'its history conflicts with that of another member; an operator must decide',
      };
    }
    if (progress?.isActive === true && progress.status !== undefined) return progress.status;
    if (current.state === 'halted')
      return { ...waitingStatus(current.damage, !abstains), detail: 'reading its files again' };
    const status = waitingStatus({ cause: 'values', path: '', error: '' }, !abstains);
    return { ...status, phase: 'loading', detail: 'loading its last commit' };
  }

  #inputs(): LifecycleInputs {
    const { machine, electionMs, replaces, readReplica } = this.#deps;
    const { options, knowsPeers = false } = this.directory ?? {};
    const isEnabled = options?.isEnabled === true;
    const hasServed = this.#hasServed;
    return { nowMs: machine.nowMs(), electionMs, isEnabled, knowsPeers, replaces, readReplica, hasServed };
  }

  #enter([next, ...effects]: Transition): void {
    const before = this.#lifecycle;
    this.#lifecycle = next;
    if (next.state !== before.state) {
      this.#task?.stop();
      this.#task = undefined;
      // Drop the effects queued by the old state, except for cleanup.
      this.#effects = this.#effects.filter((effect) => ['halt', 'close', 'abstain'].includes(effect.do));
      this.#log(before, next);
    }
    // Halt at once. The effect may have to wait in the queue, and the server must run no more code meanwhile.
    if (effects[0]?.do === 'halt') this.#deps.machine.member?.boundary.halt();
    this.#effects.push(...effects);
    this.#runNext();
  }

  #log(before: Lifecycle, next: Lifecycle): void {
    const { log } = this.#deps;
    if (next.state === 'halted' && next.retries === 0)
      log.warn('halting this member to check its files', { path: next.damage.path, error: next.damage.error });
    if (before.state !== 'halted' || next.state !== 'starting') return;
    if (next.latent === undefined) log.info('the files are intact; loading the last commit');
    else log.warn('no peer can repair this member yet; starting it on its damaged files');
  }

  #runNext(): void {
    const effect = this.#isBusy ? undefined : this.#effects.shift();
    if (effect === undefined) return;
    this.#isBusy = true;
    this.#execute(effect, (result) => {
      this.#isBusy = false;
      if (result === undefined) this.#runNext();
      else this.report(result);
    });
  }

  #execute(effect: Effect, done: (result?: LifecycleEvent) => void): void {
    const { machine } = this.#deps;
    switch (effect.do) {
      case 'open':
        return this.#open(done);
      case 'close':
        this.#repairPeers = this.#examination = undefined;
        return machine.close(() => done());
      case 'examine':
        return examine(this.#onDisk, effect.damage, (examination) => {
          this.#examination = examination;
          done({ kind: 'examined', damage: examination.damage });
        });
      case 'quarantine':
        return machine.quarantine(effect.wasRemoved, (storage) => {
          this.#storage = storage;
          done({ kind: 'quarantined' });
        });
      case 'promote':
        machine.promote();
        break;
      case 'serve':
        this.#hasServed = true;
        machine.member?.repair.finish();
        machine.serveClients();
        break;
      case 'halt':
        machine.member?.boundary.halt();
        if (this.#lifecycle.state !== 'stopping' && this.#lifecycle.state !== 'replacing') machine.standBy();
        break;
      case 'vote':
        machine.member?.repair.catchUp();
        break;
      case 'checkSafeToHalt':
        machine.member?.repair.checkSafeToHalt();
        break;
      case 'abstain':
        this.#onDisk.directory.abstain(effect.damage);
        machine.member?.repair.catchUp();
        machine.standBy();
        break;
      case 'rebuild':
        check(this.#examination !== undefined, 'files are examined before they are rebuilt');
        this.#task = new Rebuild(effect.damage, this.#examination, this.#taskDeps());
        break;
      case 'alarm':
        this.#task = new ConflictAlarm(effect.conflict, this.#taskDeps(), this.#deps.readReplica);
        break;
      case 'clearConflict':
        this.#onDisk.directory.clearConflict();
        break;
      case 'stop':
        machine.end(effect.reason);
    }
    done();
  }

  #open(done: (result?: LifecycleEvent) => void): void {
    // Check for a missing WAL first. Opening the server would create an empty one, and hide that entries were lost.
    const missing = this.directory?.missingLog();
    if (missing !== undefined) return done({ kind: 'openFailed', damage: missing });
    this.directory?.finishReplacement();
    this.#deps.machine.open((failure) => {
      if (failure === undefined) return done();
      if (failure.cause instanceof ForeignLogError) return done({ kind: 'foreignLog', cause: failure.cause });
      const damage = this.damageOf(failure.cause);
      done(damage ? { kind: 'openFailed', damage } : { kind: 'end', reason: { kind: 'failed', ...failure } });
    });
  }

  get #onDisk() {
    check(this.#storage !== undefined, 'a member in memory only starts, serves and stops');
    return this.#storage;
  }

  #taskDeps() {
    const { machine, log, electionMs, decisions } = this.#deps;
    const { identity } = this.#onDisk.directory;
    check(identity !== undefined, 'the member knows its peers');
    this.#repairPeers ??= new RepairPeers(machine.connect(), identity, electionMs);
    const report = (event: LifecycleEvent) => this.report(event);
    return { ...this.#onDisk, repairPeers: this.#repairPeers, log, electionMs, report, plan: decisions?.planRepair };
  }
}
