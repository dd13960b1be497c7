/** Replaces a member's values with the contents of a bbolt database. */

import { dirname } from 'node:path';
import { uint64Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { Unservable } from '../../base/storage/unservable.js';
import { BoltFile } from '../../formats/bolt/bolt-file.js';
import { hasV2ClientData, reconcileMembers } from '../../member/records/etcd-membership.js';
import { DatabaseImport } from '../../member/snapshot/database-import.js';
import { appliedKey, buckets, readRecordedNumber } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { nodeIo } from '../node-io.js';
import { snapshotAt } from '../offline/stopped-log.js';
import type { Progress } from '../offline/verify/findings.js';
import { reportProgress } from '../progress-channel.js';
import { replaceValues } from '../values/replace-values.js';
import { committed, type StoredValues, type StoredValuesOptions } from '../values/stored-values.js';
import { DatabaseFile } from './database-file.js';
import { copyReceivedFiles, databaseOfReceived, isReceivedFolder } from './received-folder.js';

/** Bytes to import per turn, which takes a few milliseconds. */
const sliceBytes = 2 << 20;
/** Bytes per commit. Up to twice as many may be in memory. */
const commitIntervalBytes = 16 << 20;

/** Imports a database into an empty store and commits it. */
export async function importDatabase(
  path: string,
  values: ValueStore,
  progress?: Progress,
  io = nodeIo,
): Promise<void> {
  const source = new DatabaseFile(path, io);
  try {
    const importer = new DatabaseImport(new BoltFile(source), values);
    let writing: Promise<void> = Promise.resolve();
    let uncommitted = 0;
    let importedBytes = 0;
    while (!importer.step(io.scaled(sliceBytes))) {
      uncommitted += sliceBytes;
      importedBytes += sliceBytes;
      reportProgress();
      progress?.(Math.min(importedBytes, source.sizeBytes), source.sizeBytes);
      if (uncommitted >= commitIntervalBytes) {
        // The next part is imported while this one is written.
        await writing;
        writing = committed(values);
        uncommitted = 0;
      }
      await io.nextTurn();
    }
    await writing;
    await committed(values);
  } finally {
    source.close();
  }
}

export interface RestoreValuesOptions {
  readonly values: StoredValues;
  readonly folder: string;
  readonly options: StoredValuesOptions;
  /** The database received with a snapshot, and the snapshot's index. */
  readonly path: string;
  readonly index: number;
}

/** Replaces all values atomically. A crash leaves either the old or the new ones. */
export async function restoreValues({ values, folder, options, path, index }: RestoreValuesOptions): Promise<void> {
  const { io } = values;
  const history = { snapData: snapshotAt(dirname(path), index, io)?.data, entries: [] };
  if (hasV2ClientData(history)) {
    throw new Unservable(
      'the cluster has v2 keys or users, which a joining member would lose',
      'remove this member, and migrate the cluster as described in docs/reference/v2.md',
    );
  }
  await options.reserve?.ensureInodes();
  const fill = async (next: ValueStore) => {
    await importDatabase(databaseOfReceived(io, path), next, undefined, io);
    const recorded = readRecordedNumber(next, appliedKey);
    check(recorded <= index, "a snapshot's database is not ahead of the snapshot's index");
    // An etcd leader's database may contain stale membership records.
    reconcileMembers(next, history);
    // Advance the applied index to the snapshot's, past any entries that changed no values. Otherwise the next start
    // would wait for those entries.
    next.setRecord(buckets.meta, appliedKey, uint64Bytes(index));
    await committed(next);
  };
  await replaceValues(
    values,
    folder,
    options,
    fill,
    isReceivedFolder(io, path) ? (next) => copyReceivedFiles(io, path, next, options.reserve) : undefined,
  );
}
