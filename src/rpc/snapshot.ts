/**
 * `Maintenance.Snapshot`: sends this member's database as it was when the call arrived, in bbolt's format, followed by
 * its SHA-256 checksum.
 *
 * As in etcd, each message has 32 KiB and says how many bytes remain. The database is generated as fast as the client
 * reads, so only a few pieces are in memory. The first message has a header with the database's revision. etcd's API
 * promises that, but etcd sends none. Clients need it to detect a stale member behind a balancer.
 */

import type { Bytes } from '../base/bytes.js';
import { sha256 } from '../base/hashes/digest.js';
import type { Logger } from '../base/logger.js';
import { type TaskQueue, untilWoken } from '../base/tasks/task-queue.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { printBytes, printDuration } from '../base/text/go-text.js';
import type { BetweenEntries } from '../member/applying/between-entries.js';
import type { DatabaseDump } from '../member/ports/database-dump.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { ResponseHeader } from '../wire/messages/response-header.js';
import { Writer } from '../wire/proto/writer.js';
import {
  LargeResponse,
  LargeResponseMethod,
  type ResponseSlices,
  untilReserved,
  untilWritable,
} from './large-response.js';
import { type Responder, reject } from './responder.js';

/** Source: etcd's `snapshotSendBufferSize`. */
const blobBytes = 32 * 1024;
/** The database is generated in pieces of 8 blobs: about 1 ms of work. */
const pieceBytes = 8 * blobBytes;

/** The memory of one snapshot, as measured: the dump's own buffers, and a piece that is queued as JSON. */
const heldBytes = 2 << 20;

const remainingTag = 0x10;
const blobTag = 0x1a;
const versionTag = 0x22;
const fieldsBytesMax = 128;

export interface SnapshotDeps {
  readonly responder: Responder;
  readonly taskQueue: TaskQueue;
  readonly log: Logger;
  nowMs(): number;
  readonly betweenEntries: Pick<BetweenEntries, 'run'>;
  /** Captures the current state; undefined after a halt. */
  beginDump(): DatabaseDump | undefined;
  /** `3.7.0`; empty if the storage version is unknown. */
  storageVersion(): string;
}

export function snapshotMethods(deps: SnapshotDeps): [string, Method][] {
  return [['/etcdserverpb.Maintenance/Snapshot', new SnapshotMethod(deps)]];
}

class SnapshotMethod extends LargeResponseMethod implements Method {
  readonly kind = 'serverStream';
  readonly #deps: SnapshotDeps;

  constructor(deps: SnapshotDeps) {
    super();
    this.#deps = deps;
  }

  message(call: Call): void {
    const { responder } = this.#deps;
    if (!responder.rejectIfNoLeader(call)) responder.afterV2Login(call, () => this.#start(call));
  }

  #start(call: Call): void {
    const { responder, taskQueue } = this.#deps;
    const v3 = responder.authorizeCall(
      call,
      (caller) => responder.guard.checkRoot(caller) ?? responder.checkV2Root(call),
    );
    if (v3 === undefined) return;
    const permission = {
      get error() {
        return v3.error ?? responder.checkV2Root(call);
      },
    };
    LargeResponse.start(call, sendSnapshot(call, this.#deps), { taskQueue, permission });
  }
}

/** Each slice plans a part of the database, or sends one piece of it. */
function* sendSnapshot(call: Call, deps: SnapshotDeps): ResponseSlices {
  const { log, nowMs } = deps;
  const version = deps.storageVersion();
  const message = new Writer(fieldsBytesMax);
  const checksum = sha256();
  let totalBytes = 0;
  let remaining = 0;
  let header: ResponseHeader | undefined;
  const fields = () => ({ 'total-bytes': totalBytes, size: printBytes(totalBytes), 'storage-version': version });
  const send = (blob: Bytes) => {
    message.reset();
    header?.write(message);
    header = undefined;
    message.int64Field(remainingTag, remaining);
    message.bytesField(blobTag, blob, 0, blob.length);
    message.stringField(versionTag, version);
    call.send(message.bytes, 0, message.at);
  };

  // Fails the call if the dump's view is dropped to free disk space. The client may retry.
  const onLost = () => {
    LargeResponse.of(call)?.task.cancel();
    log.warn('gave up a database snapshot whose client is slow, for the disk space that it held back', {
      ...fields(),
      'remaining-bytes': remaining,
    });
    reject(call, 'snapshotLost');
  };
  let dump: DatabaseDump | undefined;
  const startDump = () => {
    if (call.ended) return;
    dump = deps.beginDump();
    if (dump === undefined) return reject(call, 'stopped');
    const { clusterId, memberId, revision, term } = deps.responder.member;
    header = Object.assign(new ResponseHeader(clusterId, memberId), { revision, term });
    dump.onAborted(onLost);
    LargeResponse.of(call)?.task.wake();
  };

  yield* untilWritable(call);
  yield* untilReserved(call, heldBytes);
  let startedMs: number;
  try {
    deps.betweenEntries.run(startDump);
    while (dump === undefined) yield untilWoken;
    while (!dump.plan(workSizes.plannedDumpBytes)) yield;
    totalBytes = remaining = dump.sizeBytes;
    startedMs = nowMs();
    log.info('sending database snapshot to client', fields());
    yield* untilWritable(call);
    for (let piece = dump.next(pieceBytes); piece !== undefined; piece = dump.next(pieceBytes)) {
      checksum.update(piece);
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
  const digest = checksum.digest();
  log.info('sending database sha256 checksum to client', { 'total-bytes': totalBytes, 'checksum-size': digest.length });
  send(digest);
  call.end();
  log.info('successfully sent database snapshot to client', { ...fields(), took: printDuration(nowMs() - startedMs) });
  return undefined;
}
