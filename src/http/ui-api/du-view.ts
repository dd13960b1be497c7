/** `/quorate/du`: keys, live bytes and history by prefix. It reads only the index, in slices, and keeps the largest rows. */
import { base64Encode } from '@bufbuild/protobuf/wire';
import { type Bytes, noBytes, startsWith, text } from '../../base/bytes.js';
import { endOfPrefix } from '../../base/keys/range-ends.js';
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
  const depth = Number(text(query.get('depth') ?? noBytes) || (under.length === 0 ? 2 : 1));
  if (!Number.isInteger(depth) || depth < 1 || depth > depthMax)
    return done({ error: `depth must be from 1 to ${depthMax}` });
  deps.taskQueue.compute(
    () => measure(deps, under, new PrefixAggregator(under, depth, query.limit)),
    (json) => done({ json }),
    deps.usage,
  );
};

function* measure({ store, readable, quotas }: KeyViewDeps, under: Bytes, rows: PrefixAggregator): Work<DiskUsage> {
  for (const { start, end } of intersectRanges(readable, { start: under, end: endOfPrefix(under) })) {
    for (let at: SizeCursor | undefined = { key: start, until: Infinity }; at !== undefined;) {
      at = store.index.scanSizes(at, end, rows.add, revisionsPerSlice);
      yield;
    }
  }
  if (quotas === undefined) return rows.finish();
  const visible: Tenant[] = [];
  for (const [at, tenant] of quotas.prefixTenants.entries()) {
    const { name } = tenant;
    const overlaps = startsWith(name, under) || startsWith(under, name);
    if (overlaps && covers(readable, { start: name, end: endOfPrefix(name) })) visible.push(tenant);
    if (at % tenantsPerSlice === 0) yield;
  }
  return { ...rows.finish(), quotas: quotas.closestToLimit(rows.limit, visible) };
}

type Sums = { -readonly [Name in keyof Sizes]: number };
type Row = Sums & { readonly prefix: Bytes };

const noSizes = (): Sums => ({ keys: 0, liveBytes: 0, oldRevisions: 0, historyBytes: 0 });
const bytesOf = ({ liveBytes, historyBytes }: Sizes): number => liveBytes + historyBytes;

function addTo(sums: Sums, more: Sizes): Sums {
  sums.keys += more.keys;
  sums.liveBytes += more.liveBytes;
  sums.oldRevisions += more.oldRevisions;
  sums.historyBytes += more.historyBytes;
  return sums;
}

/** Sums sizes into one row per prefix. Keys arrive sorted, so a row is complete at the first key outside it. */
class PrefixAggregator {
  /** The unfinished rows. Each one's prefix is a prefix of the next. */
  readonly #open: Row[] = [];
  readonly #largest: Row[] = [];
  readonly #others = noSizes();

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

  #rowOf(key: Bytes): Row {
    // A key without any slash is split at colons, as in `session:1`. A key outside any folder gets its own row.
    const folderLength = this.#folderLength(key, key.includes(slash) ? slash : colon);
    const length = Math.min(folderLength || key.length, this.under.length + prefixBytesMax);
    for (let row = this.#open.at(-1); row !== undefined; row = this.#open.at(-1)) {
      const { prefix } = row;
      if (prefix.every((byte, i) => byte === key[i])) {
        if (prefix.length === length) return row;
        break;
      }
      this.#largest.push(...this.#open.splice(-1));
      if (this.#largest.length > 2 * this.limit) this.#trim();
    }
    const row = { ...noSizes(), prefix: key.slice(0, length) };
    this.#open.push(row);
    return row;
  }

  #trim(): void {
    this.#largest.sort((a, b) => bytesOf(b) - bytesOf(a));
    for (const row of this.#largest.splice(this.limit)) addTo(this.#others, row);
  }

  finish(): DiskUsage {
    this.#largest.push(...this.#open.splice(0));
    this.#trim();
    return {
      prefixes: this.#largest.map(({ prefix, ...sizes }) => ({
        prefix: visibleText(prefix),
        prefixBase64: base64Encode(prefix),
        ...sizes,
      })),
      others: this.#others,
      total: this.#largest.reduce(addTo, { ...this.#others }),
    };
  }
}
