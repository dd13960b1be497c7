/** Leases, with their keys and the time that they have left. */
import { fetchJson } from '../api/api';
import { fromBase64 } from '../api/bytes';
import { hexOf } from '../api/ids';
import { newestSecond } from '../live/time-series';
import { inParallel } from './in-parallel';

export interface Lease {
  /** In hex, as etcdctl writes it. */
  readonly id: string;
  /** What was left at `readMs`; negative if the lease has ended. */
  readonly ttl: number;
  readonly readMs: number;
  readonly granted: number;
  /** Undefined if they were not asked for, or may not be read. */
  readonly keys: readonly Uint8Array[] | undefined;
}

export interface LeaseList {
  readonly total: number;
  readonly leases: readonly Lease[];
}

/** More are counted, but not asked for. */
export const leasesMax = 50;

interface TimeToLive {
  readonly TTL?: string;
  readonly grantedTTL?: string;
  readonly keys?: readonly string[];
}

/** The leases that have `part` in their ids. `progress` gets how many of those that will be shown are read. */
export async function readLeases(part: string, progress: (done: number, all: number) => void): Promise<LeaseList> {
  const { leases = [] } = await fetchJson<{ leases?: { ID: string }[] }>('v3/lease/leases', {});
  const wanted = leases.filter(({ ID }) => hexOf(ID).padStart(16, '0').includes(part.trim().toLowerCase()));
  const shown = wanted.slice(0, leasesMax);
  // Whoever may not read the keys may still know the time that is left.
  const read = ({ ID }: { ID: string }) => leaseOf(ID, true).catch(() => leaseOf(ID, false));
  progress(0, shown.length);
  const found = await inParallel(shown, read, (done) => progress(done, shown.length));
  return { total: wanted.length, leases: found.filter(({ ttl }) => ttl >= 0).toSorted((a, b) => a.ttl - b.ttl) };
}

export async function leaseOf(ID: string, withKeys: boolean): Promise<Lease> {
  const {
    TTL = '0',
    grantedTTL = '0',
    keys = [],
  } = await fetchJson<TimeToLive>('v3/lease/timetolive', { ID, keys: withKeys });
  return {
    id: hexOf(ID),
    ttl: Number(TTL),
    readMs: performance.now(),
    granted: Number(grantedTTL),
    keys: withKeys ? keys.map(fromBase64) : undefined,
  };
}

/** Counts down between two reads. */
export function secondsLeft({ ttl, readMs }: Lease): number {
  // Reading this draws the caller again each second.
  newestSecond.value;
  return Math.max(0, ttl - Math.floor((performance.now() - readMs) / 1000));
}
