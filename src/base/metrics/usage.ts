/** Accounts for a member's resource usage, per client and per key prefix. Nothing here is replicated. */

export interface UsageCounts {
  requests: number;
  receivedBytes: number;
  sentBytes: number;
  /** Time on the main thread. A write's share of the work for its batch is estimated. */
  workMs: number;
  delayed: number;
  refused: number;
}

export const countNames = ['requests', 'receivedBytes', 'sentBytes', 'workMs', 'delayed', 'refused'] as const;

function countsFrom(countOf: (name: keyof UsageCounts) => number): UsageCounts {
  const counts = { requests: 0, receivedBytes: 0, sentBytes: 0, workMs: 0, delayed: 0, refused: 0 };
  for (const name of countNames) counts[name] = countOf(name);
  return counts;
}

export const noCounts = (): UsageCounts => countsFrom(() => 0);
const zero = noCounts();

export function addCounts(sum: UsageCounts, more: UsageCounts, factor = 1): UsageCounts {
  for (const name of countNames) sum[name] += factor * more[name];
  return sum;
}

export class Usage implements UsageCounts {
  requests = 0;
  receivedBytes = 0;
  sentBytes = 0;
  workMs = 0;
  delayed = 0;
  refused = 0;
  // What a client holds now.
  watchers = 0;
  watchBytes = 0;
  writeBytes = 0;
  leaseBytes = 0;
  /** The last turn in which one of its requests began, and the last round in which its watchers caught up. */
  turn = -1;
  round = -1;
  /** False once `UsageTable` has evicted this record. Holders must then look it up again. */
  isTracked = true;
  /** The counts at the start of the previous period and of the current one. */
  baselines: readonly [UsageCounts, UsageCounts] = [zero, zero];

  /** `name` is for example `user:root`, `cert:kube-apiserver` or `ip:10.0.0.1`, or a prefix. */
  constructor(readonly name: string) {}
}

const entriesMax = 1024;
/** Rates cover the previous period and the current one. */
const periodMs = 5000;

/** A bounded table. When it is full, the less busy half is dropped. */
export class UsageTable {
  readonly #entries = new Map<string, Usage>();
  readonly #heirOf: ((name: string) => string) | undefined;
  #baselinesMs: readonly [number, number];

  /** With `heirOf`, the counts of a dropped entry are added to the entry that it names. One name must be its own heir. */
  constructor(nowMs: number, heirOf?: (name: string) => string) {
    this.#heirOf = heirOf;
    this.#baselinesMs = [nowMs, nowMs];
  }

  get size(): number {
    return this.#entries.size;
  }

  of(name: string): Usage {
    const known = this.#entries.get(name);
    if (known !== undefined) return known;
    // Heirs take up places too, so one pass may free too few.
    if (this.#entries.size >= entriesMax) while (this.#entries.size > 0.75 * entriesMax) this.#dropLessBusy();
    return this.#entryOf(name);
  }

  #entryOf(name: string): Usage {
    const usage = this.#entries.get(name) ?? new Usage(name);
    this.#entries.set(name, usage);
    return usage;
  }

  #dropLessBusy(): void {
    const dropped = this.busiest().slice(entriesMax / 2);
    for (const usage of dropped) {
      usage.isTracked = false;
      this.#entries.delete(usage.name);
    }
    if (this.#heirOf === undefined) return;
    for (const usage of dropped) {
      const heir = this.#entryOf(this.#heirOf(usage.name));
      const baseline = (at: 0 | 1) => addCounts({ ...heir.baselines[at] }, usage.baselines[at]);
      heir.baselines = [baseline(0), baseline(1)];
      addCounts(heir, usage);
    }
  }

  busiest(): Usage[] {
    const recent = (usage: Usage) => loadOf(usage) - loadOf(usage.baselines[0]);
    return [...this.#entries.values()].sort((a, b) => recent(b) - recent(a));
  }

  /** The counts of the previous period and the current one. */
  recentOf(usage: Usage): UsageCounts {
    return addCounts(totalsOf(usage), usage.baselines[0], -1);
  }

  /** Turns recent counts into counts per second. */
  ratesOf(recent: UsageCounts, nowMs: number): UsageCounts {
    const seconds = Math.max(1, (nowMs - this.#baselinesMs[0]) / 1000);
    return countsFrom((name) => Math.round((100 * recent[name]) / seconds) / 100);
  }

  tick(nowMs: number): void {
    if (nowMs - this.#baselinesMs[1] < periodMs) return;
    this.#baselinesMs = [this.#baselinesMs[1], nowMs];
    for (const usage of this.#entries.values()) usage.baselines = [usage.baselines[1], totalsOf(usage)];
  }
}

export const totalsOf = (usage: Usage): UsageCounts => countsFrom((name) => usage[name]);

/** Estimates the load in milliseconds: measured work, plus a charge for requests, sent bytes and watchers. */
export function loadOf({ workMs, requests, sentBytes, watchers = 0 }: UsageCounts & { watchers?: number }): number {
  return workMs + requests / 100 + sentBytes / 1e6 + watchers / 1000;
}

/** `10.0.0.1` for `10.0.0.1:51312`, `::1` for `[::1]:51312`. Clients of a unix socket have no address. */
export const hostOfPeer = (peer: string): string => /^\[?(.*?)\]?:\d+$/.exec(peer)?.[1] ?? 'local';
