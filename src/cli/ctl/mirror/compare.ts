/** Compares the mirrored ranges of the source and the destination. Only reads. */
import { type Bytes, compareBytes, concatBytes, equalBytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { pagesOf } from '../../../client/kv/pages.js';
import { EventEventType, type KeyValue, kvService, maintenanceService } from '../../../gen/api.js';
import { cancellationOf, ResponseWatch } from '../watch/response-watch.js';
import { emptyDigest, type KeyDigest, toggleKey } from './key-digest.js';
import { destinationKey, ignoreDenial, keyOf, nameOf, type Route, rangeOf, type Side, sourceKey } from './route.js';
import type { LastWrites, PastWrite, StartState } from './start-plan.js';

type Surplus = StartState['surplus'];

const progressIntervalMs = 100;
/** Old servers and some proxies never report that a watch has caught up, so this much silence ends the history too. */
const historyTimeoutMs = 2000;

async function* keysOf(side: Side, revision: number): AsyncGenerator<Bytes, undefined> {
  for await (const { kvs } of pagesOf(side.cluster, { ...rangeOf(side), keysOnly: true, revision }, {}))
    for (const { key } of kvs) yield key;
}

/** Returns undefined if the revision is compacted, or lies in the future. */
export async function digestAt(source: Side, revision: number): Promise<KeyDigest | undefined> {
  let digest = emptyDigest;
  try {
    for await (const key of keysOf(source, revision)) digest = toggleKey(digest, key);
    return digest;
  } catch (cause) {
    if (cause instanceof EtcdError && cause.is('compacted', 'futureRevision')) return undefined;
    throw cause;
  }
}

/** Returns the keys that the destination has, and the source lacks at `revision`, under their names at the source. */
export async function surplusOf(route: Route, revision: number): Promise<Set<string>> {
  const surplus = new Set<string>();
  const sourceKeys = keysOf(route.source, revision);
  let next: IteratorResult<Bytes, undefined> | undefined;
  for await (const found of keysOf(route.destination, 0)) {
    const key = sourceKey(route, found);
    while (next === undefined || (!next.done && compareBytes(next.value, key) < 0)) next = await sourceKeys.next();
    if (next.done || !equalBytes(next.value, key)) surplus.add(nameOf(key));
  }
  return surplus;
}

/** Returns those of the source's pairs that the destination lacks, or has with another value or a lease. */
export async function missingPairs(
  route: Route,
  pairs: readonly KeyValue[],
  onLeased: (key: Bytes) => void,
): Promise<KeyValue[]> {
  const [first, last] = [pairs[0], pairs.at(-1)];
  if (first === undefined || last === undefined) return [];
  const missing = new Map(pairs.map((pair) => [nameOf(pair.key), pair]));
  const rangeEnd = concatBytes([destinationKey(route, last.key), Uint8Array.of(0)]);
  try {
    const range = { key: destinationKey(route, first.key), rangeEnd };
    for await (const { kvs } of pagesOf(route.destination.cluster, range, {}))
      for (const { key, value, lease } of kvs) {
        const name = nameOf(sourceKey(route, key));
        const wanted = missing.get(name)?.value;
        if (wanted !== undefined && lease !== 0n) onLeased(key);
        if (wanted !== undefined && lease === 0n && equalBytes(wanted, value)) missing.delete(name);
      }
  } catch (cause) {
    ignoreDenial(cause);
  }
  return [...missing.values()];
}

/**
 * Whether a surplus key may be the copy of a key that the source has deleted. Only a complete history can rule that out.
 * If the destination may not be read, it may have any key.
 */
export async function mayHoldDeleted(watcher: Caller, { source }: Route, surplus: Surplus, revision: number) {
  const mayRequestProgress = await reportsExactProgress(source);
  const watch = new ResponseWatch(watcher, { ...rangeOf(source), startRevision: 1 });
  const progress = setInterval(() => mayRequestProgress && watch.requestProgress(), progressIntervalMs);
  const silence = setTimeout(() => watch.close(), historyTimeoutMs);
  try {
    for (let response = await watch.next(); response !== undefined; response = await watch.next()) {
      const { events, header, compactRevision } = response;
      silence.refresh();
      if (compactRevision > 0) return true;
      if (response.canceled) throw cancellationOf(response);
      if (events.some(({ type, kv }) => type === EventEventType.DELETE && kv && (surplus?.has(nameOf(kv.key)) ?? true)))
        return true;
      if ((events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0) >= revision) return false;
    }
    return true;
  } finally {
    clearInterval(progress);
    clearTimeout(silence);
    watch.close();
  }
}

/** Whether the range has a key that has not changed since before `revision`. */
export async function hasKeyBefore(side: Side, revision: number): Promise<boolean> {
  const request = { ...rangeOf(side), maxModRevision: revision - 1, keysOnly: true, limit: 1 };
  return (await side.cluster.call(kvService.range, request)).kvs.length > 0;
}

const statusOf = ({ cluster }: Side) => cluster.call(maintenanceService.status, {}).catch(() => undefined);

/** Before 3.5.13, etcd could respond to a progress request with a revision whose events it had not yet sent. */
export async function reportsExactProgress(source: Side): Promise<boolean> {
  return ((await statusOf(source))?.version ?? '').localeCompare('3.5.13', 'en', { numeric: true }) >= 0;
}

export async function spareEntriesOf(side: Side): Promise<number | undefined> {
  const status = await statusOf(side);
  return status?.header && status.raftIndex ? Number(status.raftIndex) - status.header.revision : undefined;
}

/** Whether a restore has undone one of the mirror's last writes, even if the destination has since reused its revision. */
export async function hasLostWrites({ cluster }: Side, { lastPut, lastDeletion }: LastWrites): Promise<boolean> {
  const modRevisionOf = async ({ name }: PastWrite, revision: number) =>
    (await cluster.call(kvService.range, { key: keyOf(name), revision, keysOnly: true })).kvs[0]?.modRevision ?? 0;
  const isLost = async (write: PastWrite | undefined, expected = write?.revision) => {
    if (write === undefined) return false;
    try {
      return (await modRevisionOf(write, write.revision)) !== expected;
    } catch (cause) {
      if (!(cause instanceof EtcdError && cause.is('compacted', 'futureRevision'))) throw cause;
      const current = await modRevisionOf(write, 0);
      return cause.is('futureRevision') || (current > 0 && current < write.revision);
    }
  };
  return (await isLost(lastPut)) || isLost(lastDeletion, 0);
}
