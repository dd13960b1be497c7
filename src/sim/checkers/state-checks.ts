/** Compares a member's state with the model after every start, repair and installation, and periodically. */
import type { SimHost } from '../machine/host.js';
import type { Checker } from './checker.js';
import { checkMember } from './member-state.js';

const entriesMin = 32;
/** A check takes time in proportion to the history, so it comes once per this many changes in that history. */
const changesPerEntry = 25;

export class StateChecks {
  count = 0;
  readonly #checker: Checker;
  /** The applied index at which each process is checked next. */
  readonly #dueAt = new WeakMap<SimHost, number>();

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  /** Called before the member does anything. A repair ends with a start too. */
  onStart(host: SimHost): void {
    this.#check(host, 'after its start');
    host.assembled.restorer.addListener({ restoreEnded: () => this.#check(host, 'after an installation') });
  }

  /** Compares the state if that is due. Called after each step of `host`. */
  poll(host: SimHost): void {
    const { member, mode, betweenEntries } = host.assembled;
    if (member.applied < (this.#dueAt.get(host) ?? 0) || mode.current !== 'running') return;
    this.#dueAt.set(host, Number.POSITIVE_INFINITY);
    betweenEntries.run(() => mode.current === 'running' && this.#check(host, 'while it runs'));
  }

  #check(host: SimHost, when: string): void {
    const { model } = this.#checker;
    this.#checker.catchUp(host);
    checkMember(model, host, when);
    this.count++;
    const entries = entriesMin + model.store.history.length / changesPerEntry;
    this.#dueAt.set(host, host.assembled.member.applied + entries);
  }
}
