/**
 * Migrates the v2 keys and users of etcd 3.5 or older into our v2 store. Those versions keep them in the `.snap` file
 * and the WAL, so the store is rebuilt from both, preserving the v2 indexes.
 *
 * The store is then ahead of the other values: it has everything up to the last committed entry. So this works only for
 * a member that continues alone. Members that join later get the store with a snapshot, never from the log.
 */
import { requestField } from '../../apply/request-field.js';
import { writeV2 } from '../../apply/v2-requests.js';
import { noBytes, uint64Bytes, utf8 } from '../../base/bytes.js';
import { Unservable } from '../../base/storage/unservable.js';
import { Budget, finish } from '../../base/tasks/work.js';
import { changesClientData, type OldNode, readOldStore } from '../../cluster/old-store.js';
import { MembershipStore } from '../../cluster/store.js';
import { encodeLease, leaseKey } from '../../lease/record.js';
import { ttlSecondsMax } from '../../lease/store.js';
import { appliedKey, buckets, carriedV2Key, readRecordedNumber, termKey } from '../../mvcc/buckets.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { escapeJson } from '../../v2/json-bytes.js';
import { storeLease } from '../../v2/marker-leases.js';
import { isValidPath, Node, noExpiry, privateRoot } from '../../v2/node.js';
import { isV2Error, V2Store } from '../../v2/store.js';
import { confChangeType, type Entry, entryType } from '../../wire/raftpb/types.js';
import {
  applyChange,
  decodeV2RequestIn,
  type EtcdHistory,
  requestIn,
  withoutRejectedLearners,
} from '../records/etcd-membership.js';
import type { RecoveredLog } from './recovered-log.js';

/**
 * The old store is rebuilt with microseconds where ours has milliseconds. Otherwise, a key could expire one request
 * earlier than it did, and later conditions on indexes would fail.
 */
const timeScale = 1000;

/** Migrates the store. `history` must end at `last`, the last committed entry. The caller commits the values. */
export function migrateV2Store(values: ValueStore, history: EtcdHistory, last: number): void {
  const old = rebuildStore({ ...history, entries: withoutRejectedLearners(history.entries, values) });
  const store = new V2Store(values);
  // Clear stale v2 records, which a previously exported database may still contain.
  store.close();
  store.open();
  const stack = [...(old.root.children?.values() ?? [])];
  for (let node = stack.pop(); node !== undefined; node = stack.pop()) {
    const content = { ...node.content, expiresMs: Math.floor(node.expiresMs / timeScale) };
    store.importNode(new Node(node.path, node.children !== undefined, content));
    for (const child of node.children?.values() ?? []) stack.push(child);
  }
  // The index is stored with the last event. Watchers of earlier ones are told to read again.
  store.index = old.index;
  const marker = { path: `${privateRoot}/converted`, value: noBytes, isDirectory: false, isRefresh: false };
  if (isV2Error(store.set({ ...marker, nowMs: 0, expiresMs: noExpiry })))
    throw unconvertible('is larger than ours may be');
  store.flush();
  values.setRecord(buckets.lease, leaseKey(storeLease), encodeLease(storeLease, ttlSecondsMax, 0));
  values.setRecord(buckets.local, carriedV2Key, uint64Bytes(last));
}

/** Returns the log for raft: it starts at the applied index, with already migrated v2 requests emptied. */
export function withoutMigratedV2(recovered: RecoveredLog, values: ValueStore): RecoveredLog {
  const migratedIndex = readRecordedNumber(values, carriedV2Key, buckets.local);
  if (migratedIndex <= recovered.snapshot.index) return recovered;
  const index = readRecordedNumber(values, appliedKey);
  const isMigrated = (entry: Entry) => {
    const request = entry.index <= migratedIndex ? decodeV2RequestIn(requestIn(entry)) : undefined;
    return request !== undefined && changesClientData(request);
  };
  return {
    snapshot: { index, term: readRecordedNumber(values, termKey), confState: undefined },
    hardState: recovered.hardState,
    entries: recovered.entries
      .filter((entry) => entry.index > index)
      .map((entry) => (isMigrated(entry) ? { ...entry, data: noBytes } : entry)),
  };
}

function rebuildStore({ snapData, entries }: EtcdHistory): V2Store {
  const store = new V2Store(new MemoryValues(), Number.POSITIVE_INFINITY);
  const found = snapData instanceof Uint8Array ? readOldStore(snapData) : undefined;
  if (found === undefined && snapData !== 'fresh')
    throw unconvertible('cannot be read, because its .snap file is lost');
  const members = found?.members ?? new MembershipStore(Number.POSITIVE_INFINITY);
  const stack = [...(found?.clientNodes ?? [])];
  for (let node = stack.pop(); node !== undefined; node = stack.pop()) {
    const path = pathOf(node.Path);
    if (path !== '') store.importNode(nodeOf(path, node));
    for (const child of Object.values(node.Children ?? {})) stack.push(child);
  }
  store.index = found?.index ?? 0;
  for (const entry of entries) {
    if (entry.type === entryType.normal) replayRequest(store, entry);
    else {
      // etcd kept members in the v2 store, so each change advanced its index: a removal by 2, others by 1.
      const change = applyChange(members, entry);
      if (change !== undefined) store.index += change.type === confChangeType.removeNode ? 2 : 1;
    }
  }
  return store;
}

function replayRequest(store: V2Store, entry: Entry): void {
  const decoded = requestIn(entry);
  const request = decodeV2RequestIn(decoded);
  const field = decoded?.field;
  if (field === requestField.clusterVersionSet || field === requestField.clusterMemberAttrSet) store.index++;
  if (request === undefined || request.method === 'QGET') return;
  if (request.method === 'SYNC') finish(store.expire(Number(request.time / 1000n), new Budget()));
  else if (request.path.startsWith('/0/')) store.index++;
  else {
    const expiration = request.expiration * BigInt(timeScale);
    writeV2(store, { ...request, path: pathOf(request.path), expiration, time: 0n });
    const rest = store.sweep(new Budget());
    if (rest !== undefined) finish(rest);
  }
}

function nodeOf(path: string, node: OldNode): Node {
  const [, seconds = '', fraction = '', zone = ''] = /^([^.Z+]*?T[\d:]{8})\.?(\d*)(.*)$/.exec(node.ExpireTime) ?? [];
  const expires = unixSecondsOf(seconds, zone) * 1e6 + Number(fraction.padEnd(6, '0').slice(0, 6));
  return new Node(path, node.Children !== null, {
    created: Number(node.CreatedIndex),
    modified: Number(node.ModifiedIndex),
    expiresMs: expires > 0 ? expires : noExpiry,
    value: escapeJson(utf8(node.Value)),
  });
}

/** Parses a time such as `2026-01-31T12:00:00`, with a zone such as `Z` or `+01:00`. */
function unixSecondsOf(time: string, zone: string): number {
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = time.split(/[-T:]/).map(Number);
  const [zoneHours = 0, zoneMinutes = 0] = zone === 'Z' ? [] : zone.slice(1).split(':').map(Number);
  // In years that begin in March, leap days come last.
  const [years, months] = month > 2 ? [year, month - 3] : [year - 1, month + 9];
  const leapDays = Math.floor(years / 4) - Math.floor(years / 100) + Math.floor(years / 400);
  const days = years * 365 + leapDays + Math.floor((153 * months + 2) / 5) + day - 719_469;
  const offset = (zone.startsWith('-') ? -1 : 1) * (zoneHours * 60 + zoneMinutes);
  return ((days * 24 + hour) * 60 + minute - offset) * 60 + second;
}

function pathOf(old: string): string {
  const rest = old.slice(2).replace(/\/+$/, '');
  const path = old.startsWith('/2') ? privateRoot + rest : rest;
  if (!isValidPath(path)) throw unconvertible('has a key with more than 100 levels');
  return path;
}

const unconvertible = (reason: string): Unservable =>
  new Unservable(
    `the v2 store of etcd ${reason}; nothing was changed`,
    'copy its keys while etcd runs: see docs/reference/v2.md',
  );
