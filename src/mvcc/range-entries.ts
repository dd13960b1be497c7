/** The revisions and sort keys of a range, stored as columns. Objects would take ten times the memory. */
import type { KeyState } from './key-index.js';

export class RangeEntries {
  count = 0;
  mains = new Float64Array(32);
  subs = new Uint32Array(32);
  /** Length of the `KeyValue` as it will be returned. */
  lengths = new Uint32Array(32);
  /** The sort key, if it is a number. */
  ranks = new Float64Array(32);

  add(state: KeyState, length: number, rank: number): void {
    if (this.count === this.mains.length) this.reserve(this.count * 2);
    const at = this.count++;
    this.mains[at] = state.main;
    this.subs[at] = state.sub;
    this.lengths[at] = length;
    this.ranks[at] = rank;
  }

  /** Copies the entry at `from` to the position `to`. */
  move(from: number, to: number): void {
    this.copy(this, from, to);
  }

  copy({ mains, subs, lengths, ranks }: RangeEntries, from: number, to: number): void {
    this.mains[to] = mains[from] as number;
    this.subs[to] = subs[from] as number;
    this.lengths[to] = lengths[from] as number;
    this.ranks[to] = ranks[from] as number;
  }

  /** Ensures capacity for `count` entries. */
  reserve(count: number): void {
    if (count <= this.mains.length) return;
    const [mains, subs, lengths, ranks] = [this.mains, this.subs, this.lengths, this.ranks];
    this.mains = new Float64Array(count);
    this.subs = new Uint32Array(count);
    this.lengths = new Uint32Array(count);
    this.ranks = new Float64Array(count);
    this.mains.set(mains);
    this.subs.set(subs);
    this.lengths.set(lengths);
    this.ranks.set(ranks);
  }
}
