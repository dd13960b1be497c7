/**
 * The checker of a member without peers. It sees everything that is written to the log, and checks every restart against
 * that.
 *
 *     nothing acknowledged is lost     a recovered log reaches at least to the last applied entry
 *     nothing is invented              each recovered entry is the one that was written at its index
 */
import { equalBytes } from '../../base/bytes.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import type { WalBatch } from '../../member/ports/world.js';
import type { Entry } from '../../wire/raftpb/types.js';
import type { SimHost } from '../machine/host.js';
import type { LogObserver } from '../machine/world.js';
import { assert, assertEq, Checker } from './checker.js';
import { decodeRequest } from './model.js';
import { StateChecks } from './state-checks.js';

export class SoloChecker extends Checker implements LogObserver {
  /** Entry i + 1 at position i: all entries written to the log and not found missing later. */
  readonly #entries: Entry[] = [];
  #lastNumber = 0;
  readonly states = new StateChecks(this);

  override get lastIndex(): number {
    return this.#entries.length;
  }

  appended({ entries }: WalBatch): void {
    for (const entry of entries) {
      assertEq('index of an entry', String(entry.index), String(this.#entries.length + 1));
      this.#entries.push(entry);
      const request = decodeRequest(entry);
      if (request === undefined) continue;
      const number = this.recordEntry(entry.index, request, this.nowMs());
      if (number === undefined) continue;
      assert(number > this.#lastNumber, () => `request ${number} comes after ${this.#lastNumber}`);
      this.#lastNumber = number;
    }
  }

  recovered({ snapshot, entries }: RecoveredLog): void {
    const { applied } = this.model;
    const last = entries.at(-1)?.index ?? snapshot.index;
    assert(last >= applied, () => `lost: entries ${last + 1} to ${applied} were applied and are not in the log`);
    entries.forEach((entry, at) => {
      assertEq('index of an entry read', String(entry.index), String(snapshot.index + 1 + at));
      const written = this.#entries[entry.index - 1];
      const equal = written?.term === entry.term && written.type === entry.type && equalBytes(written.data, entry.data);
      assert(equal, () => `invented: entry ${entry.index} was never written so`);
    });
    assert(last <= this.#entries.length, () => `invented: the log reaches to ${last}`);
    // Entries that were never applied may be lost in a crash. The checker then drops them too.
    this.#entries.length = last;
    for (const [number, index] of this.indexByRequest) if (index > last) this.indexByRequest.delete(number);
  }

  override catchUp(host: SimHost): void {
    const { applied } = host.assembled.member;
    assert(applied <= this.#entries.length, () => `applied ${applied}, and the log ends at ${this.#entries.length}`);
    while (this.model.applied < applied) this.model.apply(this.#entries[this.model.applied] as Entry);
  }
}
