/** Loads the sizes of large folders. Each request scans the whole folder, so they are sent rarely and one at a time. */
import { signal } from '@preact/signals';
import { fetchJson } from '../api/api';
import { percentEncoded } from '../api/bytes';
import type { Entry } from './tree-rows';

const freshMs = 300_000;
/** A folder is measured again sooner if the number of its keys has changed by this fraction. */
const changeMax = 0.1;

interface Measured {
  readonly keys: number;
  /** Undefined if the request failed. */
  readonly storedBytes?: number;
  readonly atMs: number;
}

const measured = signal<ReadonlyMap<string, Measured>>(new Map());
let isAsking = false;

/** An entry's size. It is unknown for large folders at past revisions. */
export const sizeOf = ({ key, keys, storedBytes }: Entry): number | undefined =>
  storedBytes ?? (keys == null ? undefined : measured.value.get(key)?.storedBytes);

/** Measures the first entry whose size is missing or stale. */
export async function measure(entries: readonly Entry[]): Promise<void> {
  const folder = entries.find(isDue);
  if (folder === undefined || isAsking) return;
  isAsking = true;
  const found = await fetchJson<object>(`quorate/size?under=${percentEncoded(folder.bytes)}`).catch(() => ({}));
  isAsking = false;
  measured.value = new Map(measured.value).set(folder.key, {
    ...found,
    keys: folder.keys ?? 0,
    atMs: performance.now(),
  });
}

function isDue({ key, keys, storedBytes }: Entry): boolean {
  if (storedBytes !== undefined || keys == null) return false;
  const known = measured.value.get(key);
  return (
    known === undefined || performance.now() - known.atMs > freshMs || Math.abs(keys - known.keys) > changeMax * keys
  );
}
