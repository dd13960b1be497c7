/** Loads leases, with their keys and remaining TTLs. */
import { fetchJson } from '../api/api';
import { fromBase64 } from '../api/bytes';
import { decimalOf, hexOf } from '../api/ids';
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
  /** How many leases had their TTL read. */
  readonly compared: number;
  /** Those of them that expire first. */
  readonly leases: readonly Lease[];
  /** When the read began. */
  readonly readMs: number;
}

export const leasesMax = 50;
/** Each TTL takes a request, so further leases are only counted. */
const comparedMax = 1000;

interface TimeToLive {
  readonly TTL?: string;
  readonly grantedTTL?: string;
  readonly keys?: readonly string[];
}

/** Loads the leases whose IDs contain `part`. `progress` receives the number loaded so far. */
export async function readLeases(part: string, progress: (done: number, all: number) => void): Promise<LeaseList> {
  const readMs = performance.now();
  const { leases = [] } = await fetchJson<{ leases?: { ID: string }[] }>('v3/lease/leases', {});
  const wanted = leases.filter(({ ID }) => hexOf(ID).padStart(16, '0').includes(part.trim().toLowerCase()));
  const ids = wanted.slice(0, comparedMax).map(({ ID }) => ID);
  // A user who cannot read the keys can still see the TTL.
  const withKeys = (ID: string) => leaseOf(ID, true).catch(() => leaseOf(ID, false));
  const isFew = ids.length <= leasesMax;
  progress(0, ids.length);
  const read = isFew ? withKeys : (ID: string) => leaseOf(ID, false);
  const first = byExpiry(await inParallel(ids, read, (done) => progress(done, ids.length))).slice(0, leasesMax);
  const found = isFew ? first : byExpiry(await inParallel(first, ({ id }) => withKeys(decimalOf(id))));
  return { total: wanted.length, compared: ids.length, leases: found, readMs };
}

const expiryMsOf = ({ readMs, ttl }: Lease): number => readMs + 1000 * ttl;
const byExpiry = (leases: readonly Lease[]): readonly Lease[] =>
  leases.filter(({ ttl }) => ttl >= 0).toSorted((a, b) => expiryMsOf(a) - expiryMsOf(b));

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
