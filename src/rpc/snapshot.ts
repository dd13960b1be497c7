/**
 * `Maintenance.Snapshot`: sends this member's database as it was when the call arrived, in bbolt's format, followed by
 * its SHA-256 checksum.
 *
 * As in etcd, each message has 32 KiB and says how many bytes remain. The database is generated as fast as the client
 * reads, so only a few pieces are in memory.
 */

import type { Bytes } from '../base/bytes.js';
import { sha256 } from '../base/digest.js';
import { printBytes, printDuration } from '../base/go-text.js';
import type { Logger } from '../base/logger.js';
import { type TaskQueue, untilWoken } from '../base/task-queue.js';
import { workSizes } from '../base/work-sizes.js';
import type { BetweenEntries } from '../member/applying/between-entries.js';
import type { DatabaseDump } from '../member/ports/database-dump.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { Writer } from '../wire/proto/writer.js';
import { type Answers, refuse } from './answers.js';
import { LargeResponse, LargeResponseMethod, type ResponseSlices, untilWritable } from './large-response.js';

/** Source: etcd's `snapshotSendBufferSize`. */
const blobBytes = 32 * 1024;
/** The database is generated in pieces of 8 blobs: about 1 ms of work. */
const pieceBytes = 8 * blobBytes;

const remainingTag = 0x10;
const blobTag = 0x1a;
const versionTag = 0x22;
const fieldsBytesMax = 64;

export interface SnapshotParts {
  readonly answers: Answers;
  readonly taskQueue: TaskQueue;
  readonly log: Logger;
  nowMs(): number;
  readonly betweenEntries: Pick<BetweenEntries, 'run'>;
  /** Captures the current state; undefined after a halt. */
  beginDump(): DatabaseDump | undefined;
  /** `3.7.0`; empty if the storage version is unknown. */
  storageVersion(): string;
}

export function snapshotMethods(parts: SnapshotParts): [string, Method][] {
  return [['/etcdserverpb.Maintenance/Snapshot', new SnapshotMethod(parts)]];
}

class SnapshotMethod extends LargeResponseMethod implements Method {
  readonly kind = 'serverStream';
  readonly #parts: SnapshotParts;

  constructor(parts: SnapshotParts) {
    super();
    this.#parts = parts;
  }

  message(call: Call): void {
    const { answers, taskQueue } = this.#parts;
    if (answers.refusedWithoutLeader(call)) return;
    const permission = answers.callPermission(call, (caller) => answers.guard.root(caller));
    if (permission !== undefined) LargeResponse.start(call, sendSnapshot(call, this.#parts), { taskQueue, permission });
  }
}

/** Each slice plans a part of the database, or sends one piece of it. */
function* sendSnapshot(call: Call, parts: SnapshotParts): ResponseSlices {
  const { log, nowMs } = parts;
  const version = parts.storageVersion();
  const message = new Writer(blobBytes + fieldsBytesMax);
  const sum = sha256();
  let totalBytes = 0;
  let remaining = 0;
  const fields = () => ({ 'total-bytes': totalBytes, size: printBytes(totalBytes), 'storage-version': version });
  const send = (blob: Bytes) => {
    message.reset();
    message.int64Field(remainingTag, remaining);
    message.bytesField(blobTag, blob, 0, blob.length);
    message.stringField(versionTag, version);
    call.send(message.bytes, 0, message.at);
  };

  // The rest of the database can no longer be read. The client may call again.
  const lost = () => {
    LargeResponse.of(call)?.task.cancel();
    log.warn('gave up a database snapshot whose client is slow, for the disk space that it held back', {
      ...fields(),
      'remaining-bytes': remaining,
    });
    refuse(call, 'snapshotLost');
  };
  let dump: DatabaseDump | undefined;
  const begin = () => {
    if (call.ended) return;
    dump = parts.beginDump();
    if (dump === undefined) return refuse(call, 'stopped');
    dump.whenLost(lost);
    LargeResponse.of(call)?.task.wake();
  };

  yield* untilWritable(call);
  let beganMs: number;
  try {
    parts.betweenEntries.run(begin);
    while (dump === undefined) yield untilWoken;
    while (!dump.plan(workSizes.plannedDumpBytes)) yield;
    totalBytes = remaining = dump.sizeBytes;
    beganMs = nowMs();
    log.info('sending database snapshot to client', fields());
    yield* untilWritable(call);
    for (let piece = dump.next(pieceBytes); piece !== undefined; piece = dump.next(pieceBytes)) {
      sum.update(piece);
      for (let at = 0; at < piece.length; at += blobBytes) {
        const blob = piece.subarray(at, at + blobBytes);
        remaining -= blob.length;
        send(blob);
      }
      yield* untilWritable(call);
    }
  } finally {
    dump?.close();
  }
  const digest = sum.digest();
  log.info('sending database sha256 checksum to client', { 'total-bytes': totalBytes, 'checksum-size': digest.length });
  send(digest);
  call.end();
  log.info('successfully sent database snapshot to client', { ...fields(), took: printDuration(nowMs() - beganMs) });
  return undefined;
}
