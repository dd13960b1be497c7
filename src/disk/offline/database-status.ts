/** Computes what `snapshot status` prints. It reads and checks every page and entry of the file. */
import { equalBytes, text } from '../../base/bytes.js';
import { BoltFile } from '../../formats/bolt/bolt-file.js';
import type { BoltPage } from '../../formats/bolt/bolt-page.js';
import { BoltError } from '../../formats/bolt/format.js';
import { DatabaseImport } from '../../member/snapshot/database-import.js';
import { buckets, storageVersionKey } from '../../mvcc/buckets.js';
import { PagedKeyIndex } from '../../mvcc/index/paged-key-index.js';
import { KeyState } from '../../mvcc/key-index.js';
import { RevisionKeyParser } from '../../mvcc/revision-bytes.js';
import { KeyValue } from '../../wire/messages/key-value.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { checksum } from '../checksum.js';
import { DatabaseFile } from '../snapshot/database-file.js';

export interface DatabaseStatus {
  /** CRC-32C of all buckets: the name, then the key and value of each entry. */
  readonly hash: number;
  readonly revision: number;
  readonly totalKeys: number;
  readonly totalBytes: number;
  /** Empty for files from etcd before 3.6. */
  readonly version: string;
}

/** Throws a `BoltError` if the file is damaged or not a database. */
export function databaseStatus(path: string): DatabaseStatus {
  const source = new DatabaseFile(path);
  try {
    const status = statusOf(new BoltFile(source));
    // Read the file as a restore does, so that whatever a restore rejects is rejected here too.
    const trial = new DatabaseImport(new BoltFile(source), { append() {}, setRecord() {} });
    while (!trial.step(Number.POSITIVE_INFINITY));
    return status;
  } finally {
    source.close();
  }
}

function statusOf(file: BoltFile): DatabaseStatus {
  let hash = 0;
  let revision = 0;
  let version = '';
  const keys = new KeyCounter();
  const content = file.buckets();
  while (content.next()) {
    const name = text(content.key());
    hash = checksum(content.key(), 0, content.key().length, hash);
    const cursor = content.open();
    while (cursor.next()) {
      const { bytes, keyStart, keyEnd, valueEnd } = cursor.page;
      // Only the name of a nested bucket is hashed.
      hash = checksum(bytes, keyStart, cursor.isBucket ? keyEnd : valueEnd, hash);
      if (cursor.isBucket) continue;
      if (name === buckets.key) revision = keys.add(cursor.page);
      else if (name === buckets.meta && equalBytes(cursor.key(), storageVersionKey)) version = text(cursor.value());
    }
  }
  return { hash, revision, totalKeys: keys.liveKeys, totalBytes: file.sizeBytes, version };
}

/** Counts the live keys with a member's key index, which needs no object per key. */
class KeyCounter {
  readonly #index = new PagedKeyIndex();
  readonly #state = new KeyState();
  readonly #kv = new KeyValue();
  readonly #revision = new RevisionKeyParser();

  get liveKeys(): number {
    return this.#index.liveKeys;
  }

  /** Adds an entry and returns its revision. */
  add({ bytes, keyStart, keyEnd, valueEnd, id }: BoltPage): number {
    const revision = this.#revision;
    const problem = revision.read(bytes, keyStart, keyEnd);
    if (problem !== undefined) throw new BoltError(id, problem);
    const kv = this.#kv;
    if (kv.decode(bytes, keyEnd, valueEnd) !== decodeFailure.none) {
      throw new BoltError(id, `cannot unmarshal the value of revision ${revision.main}`);
    }
    const state = this.#state;
    state.main = revision.main;
    state.sub = revision.sub;
    state.create = kv.createRevision;
    state.version = kv.version;
    state.storedBytes = valueEnd - keyEnd;
    this.#index.restore(kv.key, state, revision.tombstone);
    return revision.main;
  }
}
