/** Loads leases, with their keys and remaining TTLs. */
import { fetchJson } from '../api/api';
import { fromBase64 } from '../api/bytes';
import { hexOf } from '../api/ids';
import { newestSecond } from '../live/time-series';
import { inParallel } from './in-parallel';

export interface Lease {
  /** In hex, as etcdctl writes it. */
  readonly id: string;
  /** The seconds remaining at `readMs`. Negative if the lease has expired. */
  readonly ttl: number;
  readonly readMs: number;
  readonly granted: number;
  /** The attached keys. Undefined if they were not requested, or the user cannot read them. */
  readonly keys: readonly Uint8Array[] | undefined;
}

export interface LeaseList {
  readonly total: number;
  readonly leases: readonly Lease[];
}

/** Details are loaded for at most this many leases. The rest are only counted. */
export const leasesMax = 50;

interface TimeToLive {
  readonly TTL?: string;
  readonly grantedTTL?: string;
  readonly keys?: readonly string[];
}

/** Loads the leases whose IDs contain `part`. `progress` receives the number loaded so far. */
export async function readLeases(part: string, progress: (done: number, all: number) => void): Promise<LeaseList> {
  const { leases = [] } = await fetchJson<{ leases?: { ID: string }[] }>('v3/lease/leases', {});
  const wanted = leases.filter(({ ID }) => hexOf(ID).padStart(16, '0').includes(part.trim().toLowerCase()));
  const shown = wanted.slice(0, leasesMax);
  // A user who cannot read the keys can still see the TTL.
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

/** The remaining TTL, counted down locally between polls. */
export function secondsLeft({ ttl, readMs }: Lease): number {
  // Reading this signal re-renders the caller every second.
  newestSecond.value;
  return Math.max(0, ttl - Math.floor((performance.now() - readMs) / 1000));
}
