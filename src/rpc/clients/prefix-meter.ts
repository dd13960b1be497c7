/**
 * Requests by key prefix. Some are counted one by one, and the rest are estimated from a sample.
 *
 * A request is counted under its key's first two folders. Whatever cannot be shown there moves up, to the first folder
 * and then to `(others)`, so that the rows always add up to all requests: estimates that rest on too few samples,
 * subfolders that are too small, and rows that a full table drops.
 */
import type { Bytes } from '../../base/bytes.js';
import { subfolderSizeMin } from '../../base/keys/subfolder-rows.js';
import { addCounts, noCounts, totalsOf, type UsageCounts, UsageTable } from '../../base/metrics/usage.js';
import { visibleText } from '../../base/text/visible-text.js';
import type { UsageRow } from '../../diagnosis/usage.js';

/** A prime, so that the sample does not alias with a client's periodic pattern. */
export const sampleEvery = 61;
const prefixBytesMax = 200;
const slash = 0x2f;
/** No prefix has this name, because a prefix is empty or ends with a slash. */
const others = '(others)';

interface Row {
  readonly name: string;
  /** The recent counts. */
  readonly exact: UsageCounts;
  estimated: UsageCounts;
  readonly total: UsageCounts;
}

export class PrefixMeter {
  readonly #exact: UsageTable;
  readonly #estimated: UsageTable;

  constructor(nowMs: number) {
    this.#exact = new UsageTable(nowMs, parentOf);
    this.#estimated = new UsageTable(nowMs, parentOf);
  }

  /** `weight` is 1, or `sampleEvery` for a request that stands for that many. */
  count(key: Bytes, weight: number, requestBytes: number): void {
    const table = weight === 1 ? this.#exact : this.#estimated;
    const usage = table.of(visibleText(prefixOf(key.subarray(0, prefixBytesMax))));
    usage.requests += weight;
    usage.receivedBytes += weight * requestBytes;
  }

  tick(nowMs: number): void {
    this.#exact.tick(nowMs);
    this.#estimated.tick(nowMs);
  }

  busiest(nowMs: number): UsageRow[] {
    const rows = new Rows();
    rows.read(this.#exact, 'exact');
    rows.read(this.#estimated, 'estimated');
    rows.mergeSmallSubfolders();
    for (const depth of [2, 1]) rows.moveUncertainEstimates(depth);
    return rows
      .list()
      .filter(({ total }) => total.requests > 0)
      .sort((a, b) => requestsOf(b) - requestsOf(a))
      .map(({ name, exact, estimated, total }) => {
        const perSecond = this.#exact.ratesOf(addCounts(exact, estimated), nowMs);
        return { name, watchers: 0, perSecond, total };
      });
  }
}

class Rows {
  readonly #byName = new Map<string, Row>();

  list(): Row[] {
    return [...this.#byName.values()];
  }

  read(table: UsageTable, kind: 'exact' | 'estimated'): void {
    for (const usage of table.busiest()) {
      const row = this.#of(usage.name);
      addCounts(row[kind], table.recentOf(usage));
      addCounts(row.total, totalsOf(usage));
    }
  }

  mergeSmallSubfolders(): void {
    const subfolders = new Map<Row, Row[]>();
    for (const row of this.#at(2)) {
      const folder = this.#of(parentOf(row.name));
      if (subfolders.get(folder)?.push(row) === undefined) subfolders.set(folder, [row]);
    }
    for (const [folder, rows] of subfolders) {
      const sizes = rows.map(requestsOf);
      const folderSize = sizes.reduce((sum, size) => sum + size, requestsOf(folder));
      const sizeMin = subfolderSizeMin(folderSize, sizes);
      for (const row of rows.filter((each) => requestsOf(each) < sizeMin)) {
        for (const counts of ['exact', 'estimated', 'total'] as const) addCounts(folder[counts], row[counts]);
        this.#byName.delete(row.name);
      }
    }
  }

  /** One sample stands for `sampleEvery` requests, although its own prefix may have had only that one. */
  moveUncertainEstimates(depth: number): void {
    for (const row of this.#at(depth)) {
      const standardError = Math.sqrt(sampleEvery * row.estimated.requests);
      if (2 * standardError <= requestsOf(row)) continue;
      const parent = this.#of(parentOf(row.name));
      addCounts(parent.estimated, row.estimated);
      addCounts(parent.total, row.estimated);
      addCounts(row.total, row.estimated, -1);
      row.estimated = noCounts();
    }
  }

  #at(depth: number): Row[] {
    return this.list().filter(({ name }) => depthOf(name) === depth);
  }

  #of(name: string): Row {
    const row = this.#byName.get(name) ?? { name, exact: noCounts(), estimated: noCounts(), total: noCounts() };
    this.#byName.set(name, row);
    return row;
  }
}

const requestsOf = ({ exact, estimated }: Row): number => exact.requests + estimated.requests;

/** The key's first two folders, such as `/registry/pods/`. Empty for a key in no folder. */
function prefixOf(key: Bytes): Bytes {
  const first = key.indexOf(slash, 1);
  return key.subarray(0, 1 + Math.max(first, first < 0 ? -1 : key.indexOf(slash, first + 1)));
}

function parentOf(name: string): string {
  const folder = name.slice(0, name.indexOf('/', 1) + 1);
  return folder === '' || folder === name ? others : folder;
}

const depthOf = (name: string): number => (name === others ? 0 : 1 + depthOf(parentOf(name)));
