/**
 * The catalog's entries in memory, sorted by name, in pages that snapshots share. Large values stay on disk.
 *
 *     entry   name length 4 | value length 4 | name | value        a value length of -1 removes the entry
 *
 * Changes are collected in the same encoding, so the manifest stores commits and checkpoints alike.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';

export const entryHeaderBytes = 8;
export const smallValueBytesMax = 1024;
const pageBytes = 2048;

/** A large value. It keeps its `bytes` in memory until they are written to the manifest at `offset`. */
export interface LargeValue {
  bytes: Bytes | undefined;
  offset: number;
  readonly length: number;
  readonly sum: number;
}

/** A page of entries in `bytes[0, end)`. If `large` is set, the page holds a single entry, without its value. */
export interface Page {
  readonly bytes: Bytes;
  end: number;
  readonly large: LargeValue | undefined;
  /** Used for copy-on-write: a page older than the last snapshot is copied before it changes. */
  readonly epoch: number;
}

export type Value = Bytes | LargeValue;
export const isLarge = (value: Value | undefined): value is LargeValue => value !== undefined && 'sum' in value;

export const int32At = (bytes: Bytes, at: number): number =>
  (bytes[at] as number) |
  ((bytes[at + 1] as number) << 8) |
  ((bytes[at + 2] as number) << 16) |
  ((bytes[at + 3] as number) << 24);

const nameEnd = (bytes: Bytes, at: number): number => at + entryHeaderBytes + int32At(bytes, at);
const entryEnd = ({ bytes, large, end }: Page, at: number): number =>
  large ? end : nameEnd(bytes, at) + int32At(bytes, at + 4);
const valueAt = (page: Page, at: number): Value =>
  page.large ?? page.bytes.slice(nameEnd(page.bytes, at), entryEnd(page, at));
const sizeOf = (name: Bytes, value: Value = noBytes): number =>
  entryHeaderBytes + name.length + (isLarge(value) ? 0 : value.length);

function writeEntry(bytes: Bytes, at: number, name: Bytes, value: Value | undefined): void {
  for (let i = 0; i < 4; i++) {
    bytes[at + i] = name.length >> (8 * i);
    bytes[at + 4 + i] = (value?.length ?? -1) >> (8 * i);
  }
  bytes.set(name, at + entryHeaderBytes);
  if (value !== undefined && !isLarge(value)) bytes.set(value, at + entryHeaderBytes + name.length);
}

export function pageOf(name: Bytes, value: Value | undefined, capacity = 0): Page {
  const end = sizeOf(name, value);
  const bytes = new Uint8Array(Math.max(end, capacity));
  writeEntry(bytes, 0, name, value);
  return { bytes, end, large: isLarge(value) ? value : undefined, epoch: -1 };
}

function compareName({ bytes }: Page, at: number, name: Bytes): number {
  const length = int32At(bytes, at);
  const shared = Math.min(length, name.length);
  for (let i = 0, from = at + entryHeaderBytes; i < shared; i++) {
    const difference = (bytes[from + i] as number) - (name[i] as number);
    if (difference !== 0) return difference;
  }
  return length - name.length;
}

/** Finds the last page that starts at or before the name, falling back to the first page. */
function pageFor(pages: readonly Page[], name: Bytes): number {
  let low = 0;
  for (let high = pages.length - 1; low < high;) {
    const middle = (low + high + 1) >>> 1;
    if (compareName(pages[middle] as Page, 0, name) <= 0) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Finds the first entry at or after the name, or the end of the page. It first skips eight entries at a time. */
function seek(page: Page, name: Bytes): number {
  let at = 0;
  for (let next = 0, count = 1; next < page.end; next = entryEnd(page, next), count++) {
    if (count % 8 !== 0) continue;
    if (compareName(page, next, name) >= 0) break;
    at = next;
  }
  while (at < page.end && compareName(page, at, name) < 0) at = entryEnd(page, at);
  return at;
}

const hasEntryAt = (page: Page, at: number, name: Bytes): boolean => at < page.end && compareName(page, at, name) === 0;

/** Visits copies of the entries in [from, to), until the visitor returns false. */
export function scanPages(
  pages: readonly Page[],
  from: Bytes,
  to: Bytes,
  visit: (name: Bytes, value: Value) => unknown,
): void {
  for (let number = pageFor(pages, from), first = number; number < pages.length; number++) {
    const page = pages[number] as Page;
    for (let at = number === first ? seek(page, from) : 0; at < page.end; at = entryEnd(page, at)) {
      if (compareName(page, at, to) >= 0) return;
      if (visit(page.bytes.slice(at + entryHeaderBytes, nameEnd(page.bytes, at)), valueAt(page, at)) === false) return;
    }
  }
}

export class EntryTable {
  /** The total sizes of the pages and of the large values. */
  smallBytes = 0;
  largeBytes = 0;
  /** The pages, in name order. None is empty. */
  readonly #pages: Page[] = [];
  #epoch = 0;
  readonly #changes: Page[] = [];
  /** Pending large values, written after the other changes. Any that is overwritten first is skipped. */
  readonly #largeChanges = new Map<LargeValue, Page>();

  get(name: Bytes): Value | undefined {
    const page = this.#pages[pageFor(this.#pages, name)];
    const at = page === undefined ? 0 : seek(page, name);
    return page && hasEntryAt(page, at, name) ? valueAt(page, at) : undefined;
  }

  snapshot(): readonly Page[] {
    this.#epoch++;
    return this.#pages.slice();
  }

  takeChanges(): Page[] {
    const changes = [...this.#changes.splice(0), ...this.#largeChanges.values()];
    this.#largeChanges.clear();
    return changes;
  }

  /** Sets an entry, or removes it if `value` is undefined. */
  change(name: Bytes, value: Value | undefined): void {
    this.apply(name, value);
    const last = this.#changes.at(-1);
    if (isLarge(value)) this.#largeChanges.set(value, pageOf(name, value));
    else if (last === undefined || last.end + sizeOf(name, value) > last.bytes.length)
      this.#changes.push(pageOf(name, value, pageBytes));
    else {
      writeEntry(last.bytes, last.end, name, value);
      last.end += sizeOf(name, value);
    }
  }

  /** Like `change`, but does not record the change, because the manifest already has it. */
  apply(name: Bytes, value: Value | undefined): void {
    const number = pageFor(this.#pages, name);
    const page = this.#pages[number];
    const at = page === undefined ? 0 : seek(page, name);
    if (page && hasEntryAt(page, at, name)) this.#remove(number, at);
    if (value !== undefined) this.#insert(number, at, name, value);
  }

  #remove(number: number, at: number): void {
    const page = this.#pages[number] as Page;
    const size = entryEnd(page, at) - at;
    this.smallBytes -= size;
    this.largeBytes -= page.large?.length ?? 0;
    if (page.large) this.#largeChanges.delete(page.large);
    if (size === page.end) this.#pages.splice(number, 1);
    else this.#shift(number, at + size, -size);
  }

  #insert(number: number, at: number, name: Bytes, value: Value): void {
    const page = this.#pages[number];
    const size = sizeOf(name, value);
    const fits = page !== undefined && !page.large && !isLarge(value) && page.end + size <= pageBytes;
    const isAfterPageStart = page !== undefined && at > 0;
    if (!fits && isAfterPageStart) {
      if (at < page.end) this.#pages.splice(number, 1, slicePage(page, 0, at), slicePage(page, at, page.end));
      // Insert the entry into the smaller half of the split page.
      return 2 * at < page.end ? this.#insert(number, at, name, value) : this.#insert(number + 1, 0, name, value);
    }
    this.smallBytes += size;
    if (isLarge(value)) this.largeBytes += value.length;
    if (fits) writeEntry(this.#shift(number, at, size).bytes, at, name, value);
    else this.#pages.splice(number, 0, pageOf(name, value));
  }

  /** Shifts the entries from offset `at` on by `by` bytes. Copies the page first if it is shared or needs resizing. */
  #shift(number: number, at: number, by: number): Page {
    let page = this.#pages[number] as Page;
    const needed = page.end + Math.max(0, by);
    const mayBeInSnapshot = page.epoch !== this.#epoch;
    const needsResize = needed > page.bytes.length || 4 * needed < page.bytes.length;
    if (mayBeInSnapshot || needsResize) {
      const bytes = new Uint8Array(Math.min(pageBytes, 2 * needed));
      bytes.set(page.bytes.subarray(0, page.end));
      this.#pages[number] = page = { bytes, end: page.end, large: undefined, epoch: this.#epoch };
    }
    page.bytes.copyWithin(at + by, at, page.end);
    page.end += by;
    return page;
  }
}

const slicePage = ({ bytes }: Page, from: number, to: number): Page => ({
  bytes: bytes.slice(from, to),
  end: to - from,
  large: undefined,
  epoch: -1,
});
