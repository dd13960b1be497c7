/** `/quorate/du`: keys, live bytes and history by prefix. It reads only the index, in slices, and keeps the largest rows. */
import { base64Encode } from '@bufbuild/protobuf/wire';
import { type Bytes, noBytes, startsWith, text } from '../../base/bytes.js';
import { endOfPrefix } from '../../base/keys/range-ends.js';
import { subfolderSizeMin } from '../../base/keys/subfolder-rows.js';
import type { Work } from '../../base/tasks/work.js';
import { visibleText } from '../../base/text/visible-text.js';
import type { SizeCursor, SizeVisitor } from '../../mvcc/key-index.js';
import type { Tenant } from '../../quotas/tenant.js';
import { intersectRanges } from './key-tree.js';
import { covers, type KeyView, type KeyViewDeps } from './key-view.js';
import type { DiskUsage, Sizes } from './views.js';

const revisionsPerSlice = 4000;
const tenantsPerSlice = 2000;
const depthMax = 20;
/** Keys that differ only after this length share a row. */
const prefixBytesMax = 512;
const [slash, colon] = [0x2f, 0x3a];

export const duView: KeyView = (deps, query, done) => {
  const under = query.get('under') ?? noBytes;
  const givenDepth = text(query.get('depth') ?? noBytes);
  const depth = Number(givenDepth || 1);
  if (!Number.isInteger(depth) || depth < 1 || depth > depthMax)
    return done({ error: `depth must be from 1 to ${depthMax}` });
  const choosesDepth = givenDepth === '' && under.length === 0;
  deps.taskQueue.compute(
    () =>
      measure(
        deps,
        under,
        choosesDepth ? new FolderAggregator(query.limit) : new PrefixAggregator(under, depth, query.limit),
      ),
    (json) => done({ json }),
    deps.usage,
  );
};

function* measure(
  { store, readable, quotas }: KeyViewDeps,
  under: Bytes,
  rows: PrefixAggregator | FolderAggregator,
): Work<DiskUsage> {
  for (const { start, end } of intersectRanges(readable, { start: under, end: endOfPrefix(under) })) {
    for (let at: SizeCursor | undefined = { key: start, until: Infinity }; at !== undefined;) {
      at = store.index.scanSizes(at, end, rows.add, revisionsPerSlice);
      yield;
    }
  }
  const usage = usageOf(rows.finish(), rows.limit);
  if (quotas === undefined) return usage;
  const visible: Tenant[] = [];
  for (const [at, tenant] of quotas.prefixTenants.entries()) {
    const { name } = tenant;
    const overlaps = startsWith(name, under) || startsWith(under, name);
    if (overlaps && covers(readable, { start: name, end: endOfPrefix(name) })) visible.push(tenant);
    if (at % tenantsPerSlice === 0) yield;
  }
  return { ...usage, quotas: quotas.closestToLimit(rows.limit, visible) };
}

type Sums = { -readonly [Name in keyof Sizes]: number };
type Row = Sums & { readonly prefix: Bytes };

/** `others` is the sum of the rows that were left out. */
type Rows = { readonly rows: Row[]; readonly others: Sums };

const noSizes = (): Sums => ({ keys: 0, liveBytes: 0, oldRevisions: 0, historyBytes: 0 });
const bytesOf = ({ liveBytes, historyBytes }: Sizes): number => liveBytes + historyBytes;

function addTo(sums: Sums, more: Sizes, factor = 1): Sums {
  sums.keys += factor * more.keys;
  sums.liveBytes += factor * more.liveBytes;
  sums.oldRevisions += factor * more.oldRevisions;
  sums.historyBytes += factor * more.historyBytes;
  return sums;
}

const sumOf = (rows: readonly Sizes[]): Sums => rows.reduce<Sums>((sums, row) => addTo(sums, row), noSizes());

function keepLargest({ rows, others }: Rows, limit: number): void {
  rows.sort((a, b) => bytesOf(b) - bytesOf(a));
  for (const row of rows.splice(limit)) addTo(others, row);
}

function usageOf({ rows, others }: Rows, limit: number): DiskUsage {
  keepLargest({ rows, others }, limit);
  return {
    prefixes: rows.map(({ prefix, ...sizes }) => ({
      prefix: visibleText(prefix),
      prefixBase64: base64Encode(prefix),
      ...sizes,
    })),
    others,
    total: sumOf([...rows, others]),
  };
}

/** Sums sizes by the first two folders. If a folder has too many subfolders to list, its small ones share its row. */
class FolderAggregator {
  readonly #folders: PrefixAggregator;
  readonly #subfolders: PrefixAggregator;

  constructor(readonly limit: number) {
    this.#folders = new PrefixAggregator(noBytes, 1, limit);
    this.#subfolders = new PrefixAggregator(noBytes, 2, limit);
  }

  readonly add: SizeVisitor = (key, liveBytes, oldRevisions, historyBytes) => {
    this.#folders.add(key, liveBytes, oldRevisions, historyBytes);
    this.#subfolders.add(key, liveBytes, oldRevisions, historyBytes);
  };

  finish(): Rows {
    const { rows: folders, others } = this.#folders.finish();
    // A truncated prefix may have lost the slash that shows its folder, so it gets no row of its own.
    const complete = this.#subfolders.finish().rows.filter(({ prefix }) => prefix.length < prefixBytesMax);
    const subfolders = complete.map((row) => ({ row, folder: this.#folders.prefixLengthOf(row.prefix) }));
    const rows = folders.flatMap((folder) => {
      const { prefix } = folder;
      const isInside = (each: (typeof subfolders)[number]) =>
        each.folder === prefix.length && startsWith(each.row.prefix, prefix);
      return split(
        folder,
        subfolders.filter(isInside).map(({ row }) => row),
      );
    });
    return { rows, others };
  }
}

/** The rows of a folder. `inside` has those of its subfolders, and of its own keys, that were among the largest. */
function split(folder: Row, inside: Row[]): Row[] {
  if (bytesOf(sumOf(inside)) === bytesOf(folder)) return inside;
  const subfolders = inside.filter(({ prefix }) => prefix.length > folder.prefix.length);
  const sizeMin = subfolderSizeMin(bytesOf(folder), subfolders.map(bytesOf));
  const shown = subfolders.filter((row) => bytesOf(row) >= sizeMin);
  addTo(folder, sumOf(shown), -1);
  return [...shown, folder];
}

/** Sums sizes into one row per prefix. Keys arrive sorted, so a row is complete at the first key outside it. */
class PrefixAggregator {
  /** The unfinished rows. Each one's prefix is a prefix of the next. */
  readonly #open: Row[] = [];
  readonly #largest: Rows = { rows: [], others: noSizes() };

  constructor(
    readonly under: Bytes,
    readonly depth: number,
    readonly limit: number,
  ) {}

  readonly add: SizeVisitor = (key, liveBytes, oldRevisions, historyBytes) => {
    addTo(this.#rowOf(key), { keys: Math.sign(liveBytes), liveBytes, oldRevisions, historyBytes });
  };

  #folderLength(key: Bytes, separator: number): number {
    let length = 0;
    for (let level = 0, from = Math.max(1, this.under.length); level < this.depth; level++) {
      from = key.indexOf(separator, from) + 1;
      if (from === 0) break;
      length = from;
    }
    return length;
  }

  prefixLengthOf(key: Bytes): number {
    // A key without any slash is split at colons, as in `session:1`. A key outside any folder gets its own row.
    const folderLength = this.#folderLength(key, key.includes(slash) ? slash : colon);
    return Math.min(folderLength || key.length, this.under.length + prefixBytesMax);
  }

  #rowOf(key: Bytes): Row {
    const length = this.prefixLengthOf(key);
    for (let row = this.#open.at(-1); row !== undefined; row = this.#open.at(-1)) {
      const { prefix } = row;
      if (prefix.every((byte, i) => byte === key[i])) {
        if (prefix.length === length) return row;
        break;
      }
      if (this.#largest.rows.push(...this.#open.splice(-1)) > 2 * this.limit) keepLargest(this.#largest, this.limit);
    }
    const row = { ...noSizes(), prefix: key.slice(0, length) };
    this.#open.push(row);
    return row;
  }

  finish(): Rows {
    this.#largest.rows.push(...this.#open.splice(0));
    keepLargest(this.#largest, this.limit);
    return this.#largest;
  }
}
