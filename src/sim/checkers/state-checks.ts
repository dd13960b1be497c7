/** Compares a member's state with the model after each start, repair and snapshot install, and periodically. */
import type { SimHost } from '../machine/host.js';
import type { Checker } from './checker.js';
import { checkMember } from './member-state.js';

const intervalEntriesMin = 32;
/** The check interval grows by one entry per this many changes in the history, because longer ones cost more. */
const changesPerEntry = 25;

export class StateChecks {
  count = 0;
  readonly #checker: Checker;
  readonly #checkMore: (host: SimHost) => void;
  /** The applied index at which each process is checked next. */
  readonly #dueAt = new WeakMap<SimHost, number>();

  constructor(checker: Checker, checkMore = (_host: SimHost): void => {}) {
    this.#checker = checker;
    this.#checkMore = checkMore;
  }

  /** Called before the member does anything. Also called after a repair, which restarts the member. */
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
    this.#checkMore(host);
    this.count++;
    const entries = intervalEntriesMin + model.store.history.length / changesPerEntry;
    this.#dueAt.set(host, host.assembled.member.applied + entries);
  }
}
