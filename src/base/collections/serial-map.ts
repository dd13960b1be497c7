/**
 * A map for in-flight requests: its keys are serial numbers, and thousands of entries are added and deleted each
 * second.
 *
 * A `Map` handles this churn badly. V8 replaces its table every few dozen changes, and a long-lived map's discarded
 * tables survive until a major GC. They keep their entries alive, so every finished request is promoted to the old
 * generation. Here a deleted value is unreachable at once.
 */

/** Fewer gaps than this are not worth closing. */
const gapsMin = 64;

export class SerialMap<Value extends object> {
  /** In rising order, up to `#end`. A deleted entry leaves a gap: its key without a value. */
  readonly #keys: number[] = [];
  readonly #values: (Value | undefined)[] = [];
  #end = 0;
  /** Where the last key was found. Entries are mostly looked up in key order. */
  #foundAt = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: number): Value | undefined {
    const at = this.#find(key);
    return at < 0 ? undefined : this.#values[at];
  }

  /** The key must not have been added before. This is fast if it is the highest so far. */
  add(key: number, value: Value): void {
    let at = this.#end++;
    for (; at > 0 && (this.#keys[at - 1] as number) > key; at--) this.#move(at - 1, at);
    this.#keys[at] = key;
    this.#values[at] = value;
    this.#size++;
  }

  /** Deletes an entry, and returns its value. */
  take(key: number): Value | undefined {
    const at = this.#find(key);
    const value = at < 0 ? undefined : this.#values[at];
    if (value === undefined) return undefined;
    this.#values[at] = undefined;
    if (--this.#size === 0 && this.#keys.length <= gapsMin) this.#end = 0;
    else if (this.#end > 2 * this.#size + gapsMin) this.#closeGaps();
    return value;
  }

  /** Iterates in key order. Entries may be added and deleted during the iteration. */
  *values(): Generator<Value, void, undefined> {
    for (let at = 0; at < this.#end;) {
      const key = this.#keys[at] as number;
      const value = this.#values[at];
      if (value !== undefined) yield value;
      at = this.#isAt(at, key) ? at + 1 : this.#firstAbove(key);
    }
  }

  #find(key: number): number {
    if (this.#isAt(this.#foundAt, key) || this.#isAt(++this.#foundAt, key)) return this.#foundAt;
    this.#foundAt = Math.max(0, this.#firstAbove(key) - 1);
    return this.#isAt(this.#foundAt, key) ? this.#foundAt : -1;
  }

  #isAt(at: number, key: number): boolean {
    return at < this.#end && this.#keys[at] === key;
  }

  #firstAbove(key: number): number {
    let low = 0;
    for (let high = this.#end; low < high;) {
      const middle = (low + high) >>> 1;
      if ((this.#keys[middle] as number) > key) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  #closeGaps(): void {
    let live = 0;
    for (let at = 0; at < this.#end; at++) if (this.#values[at] !== undefined) this.#move(at, live++);
    this.#end = this.#keys.length = this.#values.length = live;
  }

  #move(from: number, to: number): void {
    this.#keys[to] = this.#keys[from] as number;
    this.#values[to] = this.#values[from];
  }
}
