/**
 * Holds a member's lifecycle for as long as its process lives, and carries out the effects, one after the other. It
 * decides nothing. `host/` and `sim/` supply the machine.
 */

import { check } from '../base/check.js';
import type { Logger } from '../base/logger.js';
import type { Message } from '../wire/raftpb/types.js';
import type { RepairDirectory } from './damage/directory.js';
import { type Damage, type RepairStatus, waitingStatus } from './damage/status.js';
import type { Boundary, LifecycleLink } from './lifecycle/boundary.js';
import {
  type Effect,
  type Ending,
  type Facts,
  firstTransition,
  type Lifecycle,
  type LifecycleEvent,
  type Transition,
  transition,
} from './lifecycle/lifecycle.js';
import type { Mode } from './ports/mode.js';
import { ConflictAlarm } from './repair/conflict-alarm.js';
import { Contacts, type PeerConnection } from './repair/contacts.js';
import { type Examination, examine, type StoppedFiles } from './repair/examination.js';
import type { planRepair } from './repair/plan.js';
import { Rebuild } from './repair/rebuild.js';
import type { Repair } from './repair/repair.js';
import type { RevisionRange, Revisions } from './repair/revisions.js';
import { type RepairReport, stoppedReport } from './repair/survey.js';

export interface SupervisedMember {
  readonly mode: Mode;
  readonly boundary: Boundary;
  readonly repair: Repair;
}

export interface Stored {
  readonly directory: RepairDirectory;
  readonly files: StoppedFiles;
}

/** An earlier start has created a log for another member than this one now is. The log has no entries. */
export class LogOfAnother extends Error {}

export interface SupervisedMachine {
  /** The member of the server, from its assembly until `close`. */
  readonly member: SupervisedMember | undefined;
  nowMs(): number;
  damageOf(cause: unknown): Damage | undefined;
  /** Opens the files and starts a server. After a failure, nothing is left open. */
  open(done: (failure?: { readonly cause: unknown }) => void): void;
  serveClients(): void;
  /** Turns clients away, and answers probes and peers from `Supervisor.describe`. */
  standBy(): void;
  /** Connects to peers without a server. Their messages go to `Supervisor.received`. */
  connect(): PeerConnection;
  /** Closes the halted server or that connection, if there is one. */
  close(done: () => void): void;
  /** Sets the log and the values aside. `stored` is the directory without them. */
  quarantine(wasRemoved: boolean, done: (stored: Stored | undefined) => void): void;
  /** Asks the cluster to make this member a voter, if it is a learner. */
  promote(): void;
  end(ending: Ending): void;
}

export interface SupervisorParts {
  readonly machine: SupervisedMachine;
  /** Undefined for a member in memory. */
  readonly stored: Stored | undefined;
  readonly replaces?: Facts['replaces'];
  readonly readReplica?: Facts['readReplica'];
  readonly log: Logger;
  readonly electionMs: number;
  /** The simulator replaces the decisions, to watch them and to plant mistakes. */
  readonly decisions?: { readonly transition: typeof transition; readonly planRepair: typeof planRepair };
}

export class Supervisor implements LifecycleLink {
  readonly #parts: SupervisorParts;
  #files: Stored | undefined;
  #hasServed = false;
  #lifecycle: Lifecycle = { state: 'starting' };
  #effects: Effect[] = [];
  #isBusy = false;
  #contacts: Contacts | undefined;
  #examination: Examination | undefined;
  #task: Rebuild | ConflictAlarm | undefined;

  constructor(parts: SupervisorParts) {
    this.#parts = parts;
    this.#files = parts.stored;
  }

  get directory(): RepairDirectory | undefined {
    return this.#files?.directory;
  }

  get lifecycle(): Lifecycle {
    return this.#lifecycle;
  }

  start(isForced = false): void {
    const { pendingDamage: damage, conflict } = this.directory ?? {};
    this.#enter(firstTransition({ damage, conflict, isForced }, this.#facts()));
  }

  report(event: LifecycleEvent): void {
    const decide = this.#parts.decisions?.transition ?? transition;
    this.#enter(decide(this.#lifecycle, event, this.#facts()));
  }

  /** An effect or a task has thrown, and will not end. */
  failed(cause: unknown): void {
    this.#parts.machine.member?.boundary.halt();
    this.#isBusy = false;
    this.report({ kind: 'end', ending: { why: 'failed', cause } });
  }

  /** Called once per heartbeat interval. */
  tick(): void {
    this.report({ kind: 'tick' });
    this.#task?.tick();
  }

  damageOf(cause: unknown): Damage | undefined {
    return this.#parts.machine.damageOf(cause);
  }

  received(message: Message): void {
    if (this.#task instanceof Rebuild) this.#task.received(message);
  }

  /** What the member says about itself while it serves no clients. */
  describe(): RepairReport {
    const { member } = this.#parts.machine;
    const isRunning = member !== undefined && member.mode.current !== 'halted';
    const report = isRunning ? member.repair.describe() : stoppedReport(this.directory?.identity);
    const now = this.#lifecycle;
    const isProven = now.state === 'rebuilding' && this.#examination?.damage?.isReadError !== true;
    const revision = now.state === 'diverged' ? now.conflict.mark.revision : report.revision;
    return { ...report, revision, mayBeIntact: !isRunning && !isProven, repair: this.#status() };
  }

  /** A member with damaged files still has most of what a peer may lack. One whose data differs is no witness. */
  revisions(range: RevisionRange): Revisions | undefined {
    const now = this.#lifecycle;
    return 'damage' in now && now.damage.cause !== 'hash' ? this.#examination?.values.revisions(range) : undefined;
  }

  #status(): RepairStatus {
    const now = this.#lifecycle;
    const { progress, abstains = false } = this.directory ?? {};
    if (now.state === 'diverged') {
      const status = waitingStatus({ cause: 'hash', path: '', error: now.conflict.error }, false);
      return {
        ...status,
        isDiverged: true,
        detail: 'its history conflicts with that of another member; an operator must decide',
      };
    }
    if (progress?.isActive === true && progress.status !== undefined) return progress.status;
    if (now.state === 'halted') return { ...waitingStatus(now.damage, !abstains), detail: 'reading its files again' };
    const status = waitingStatus({ cause: 'values', path: '', error: '' }, !abstains);
    return { ...status, phase: 'loading', detail: 'loading its last commit' };
  }

  #facts(): Facts {
    const { machine, electionMs, replaces, readReplica } = this.#parts;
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
      // Only what frees resources is still of use in another state.
      this.#effects = this.#effects.filter((effect) => ['halt', 'close', 'abstain'].includes(effect.do));
      this.#log(before, next);
    }
    // This cannot wait for its turn.
    if (effects[0]?.do === 'halt') this.#parts.machine.member?.boundary.halt();
    this.#effects.push(...effects);
    this.#work();
  }

  #log(before: Lifecycle, next: Lifecycle): void {
    const { log } = this.#parts;
    if (next.state === 'halted' && next.retries === 0)
      log.warn('halting this member to check its files', { path: next.damage.path, error: next.damage.error });
    if (before.state !== 'halted' || next.state !== 'starting') return;
    if (next.latent === undefined) log.info('the files are intact; loading the last commit');
    else log.warn('no peer can repair this member yet; starting it on its damaged files');
  }

  #work(): void {
    const effect = this.#isBusy ? undefined : this.#effects.shift();
    if (effect === undefined) return;
    this.#isBusy = true;
    this.#carryOut(effect, (result) => {
      this.#isBusy = false;
      if (result === undefined) this.#work();
      else this.report(result);
    });
  }

  #carryOut(effect: Effect, done: (result?: LifecycleEvent) => void): void {
    const { machine } = this.#parts;
    switch (effect.do) {
      case 'open':
        return this.#open(done);
      case 'close':
        this.#contacts = this.#examination = undefined;
        return machine.close(() => done());
      case 'examine':
        return examine(this.#stored, effect.damage, (examination) => {
          this.#examination = examination;
          done({ kind: 'examined', damage: examination.damage });
        });
      case 'quarantine':
        return machine.quarantine(effect.wasRemoved, (stored) => {
          this.#files = stored;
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
      case 'askToBeSpared':
        machine.member?.repair.askToBeSpared();
        break;
      case 'abstain':
        this.#stored.directory.abstain(effect.damage);
        machine.member?.repair.catchUp();
        machine.standBy();
        break;
      case 'rebuild':
        check(this.#examination !== undefined, 'files are examined before they are rebuilt');
        this.#task = new Rebuild(effect.damage, this.#examination, this.#taskParts());
        break;
      case 'alarm':
        this.#task = new ConflictAlarm(effect.conflict, this.#taskParts(), this.#parts.readReplica);
        break;
      case 'forgetConflict':
        this.#stored.directory.forgetConflict();
        break;
      case 'stop':
        machine.end(effect.ending);
    }
    done();
  }

  #open(done: (result?: LifecycleEvent) => void): void {
    // A server would create a new log.
    const missing = this.directory?.missingLog();
    if (missing !== undefined) return done({ kind: 'openFailed', damage: missing });
    this.directory?.finishReplacement();
    this.#parts.machine.open((failure) => {
      if (failure === undefined) return done();
      if (failure.cause instanceof LogOfAnother) return done({ kind: 'logOfAnother', cause: failure.cause });
      const damage = this.damageOf(failure.cause);
      done(damage ? { kind: 'openFailed', damage } : { kind: 'end', ending: { why: 'failed', ...failure } });
    });
  }

  get #stored() {
    check(this.#files !== undefined, 'a member in memory only starts, serves and stops');
    return this.#files;
  }

  #taskParts() {
    const { machine, log, electionMs, decisions } = this.#parts;
    const { identity } = this.#stored.directory;
    check(identity !== undefined, 'the member knows its peers');
    this.#contacts ??= new Contacts(machine.connect(), identity, electionMs);
    const report = (event: LifecycleEvent) => this.report(event);
    return { ...this.#stored, contacts: this.#contacts, log, electionMs, report, plan: decisions?.planRepair };
  }
}
