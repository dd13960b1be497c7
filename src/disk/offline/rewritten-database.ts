/**
 * Rewrites a Go etcd's database without its free pages, optionally changing one record. The old file is replaced once
 * the new one is complete and durable.
 */
import { type Bytes, compareBytes, text, utf8 } from '../../base/bytes.js';
import { BoltFile } from '../../formats/bolt/bolt-file.js';
import { BoltPlan, BoltWriter } from '../../formats/bolt/bolt-writer.js';
import { buckets } from '../../mvcc/buckets.js';
import { AtomicFile } from '../os/atomic-file.js';
import { DatabaseFile } from '../snapshot/database-file.js';
import type { Progress } from './verify/findings.js';

export interface RecordChange {
  /** Default: `meta`. */
  readonly bucket?: string;
  readonly key: Bytes;
  /** Undefined to remove the record. */
  readonly value: Bytes | undefined;
}

interface Sink {
  begin(bucket: Bytes): void;
  entry(key: Bytes, value: Bytes): void;
}

export function rewriteDatabase(path: string, progress: Progress, change?: RecordChange): void {
  const result = new AtomicFile(path, '.tmp');
  try {
    copy(path, result, progress, change);
    // The original is closed by now, because Windows cannot replace an open file.
    result.finish();
  } finally {
    result.discard();
  }
}

function copy(path: string, result: AtomicFile, progress: Progress, change: RecordChange | undefined): void {
  const source = new DatabaseFile(path);
  try {
    const file = new BoltFile(source);
    const plan = new BoltPlan(file.meta.pageBytes);
    walk(file, change, {
      begin: (bucket) => plan.begin(bucket),
      entry: (key, value) => plan.count(key.length, value.length),
    });
    const layout = plan.end();
    const writer = new BoltWriter(layout);
    const flush = () => {
      for (let piece = writer.take(); piece !== undefined; piece = writer.take()) {
        result.write(piece);
        progress(result.sizeBytes, layout.sizeBytes);
      }
    };
    walk(file, change, {
      begin: (bucket) => writer.begin(bucket),
      entry(key, value) {
        writer.add(key, value);
        if (writer.readyBytes > 0) flush();
      },
    });
    writer.end();
    flush();
  } finally {
    source.close();
  }
}

function walk(file: BoltFile, change: RecordChange | undefined, sink: Sink): void {
  const content = file.buckets();
  while (content.next()) {
    const name = content.key().slice();
    sink.begin(name);
    // Insert the changed record in key order.
    let pending = text(name) === (change?.bucket ?? buckets.meta) ? change : undefined;
    const insertChange = (before?: Bytes) => {
      if (pending === undefined || (before !== undefined && compareBytes(before, pending.key) < 0)) return false;
      const { key, value } = pending;
      pending = undefined;
      if (value !== undefined) sink.entry(key, value);
      return before !== undefined && compareBytes(before, key) === 0;
    };
    const cursor = content.open();
    while (cursor.next()) if (!insertChange(cursor.key())) sink.entry(cursor.key(), cursor.value());
    insertChange();
  }
}

/** Reads a record. The default bucket is `meta`. */
export function readBoltRecord(path: string, key: Bytes, bucket: string = buckets.meta): Bytes | undefined {
  const source = new DatabaseFile(path);
  try {
    const cursor = new BoltFile(source).bucket(utf8(bucket));
    while (cursor?.next()) if (compareBytes(cursor.key(), key) === 0) return cursor.value().slice();
    return undefined;
  } finally {
    source.close();
  }
}
