/**
 * `Maintenance.Snapshot`: sends this member's database as it was when the call arrived, in bbolt's format, followed by
 * its SHA-256 checksum.
 *
 * As in etcd, each message has 32 KiB and says how many bytes remain. The database is generated as fast as the client
 * reads, so only a few pieces are in memory.
 */

import type { CallPermission } from '../auth/call-permission.js';
import type { Bytes } from '../base/bytes.js';
import { sha256 } from '../base/digest.js';
import { printBytes, printDuration } from '../base/go-text.js';
import type { Logger } from '../base/logger.js';
import type { BackgroundTask, TaskQueue } from '../base/task-queue.js';
import type { Usage } from '../base/usage.js';
import type { DatabaseDump } from '../member/snapshot/database-dump.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { Writer } from '../wire/proto/writer.js';
import { type Answers, refuse } from './answers.js';

/** Source: etcd's `snapshotSendBufferSize`. */
const blobBytes = 32 * 1024;
/** The database is generated in pieces of 8 blobs: about 1 ms of work. */
const pieceBytes = 8 * blobBytes;
/** Bytes that one slice of planning reads. */
const planBytes = 2 << 20;
/** Interval for retries while a snapshot from the leader replaces the state. */
const retryMs = 20;

const remainingTag = 0x10;
const blobTag = 0x1a;
const versionTag = 0x22;
const fieldsBytesMax = 64;

export interface SnapshotParts {
  readonly answers: Answers;
  readonly taskQueue: TaskQueue;
  readonly log: Logger;
  nowMs(): number;
  /** Captures the current state; undefined while another state replaces it. */
  beginDump(): DatabaseDump | undefined;
  /** `3.7.0`; empty if the storage version is unknown. */
  storageVersion(): string;
}

export function snapshotMethods(parts: SnapshotParts): [string, Method][] {
  return [['/etcdserverpb.Maintenance/Snapshot', new SnapshotMethod(parts)]];
}

class SnapshotMethod implements Method {
  readonly kind = 'serverStream';
  readonly #parts: SnapshotParts;

  constructor(parts: SnapshotParts) {
    this.#parts = parts;
  }

  message(call: Call): void {
    const { answers, taskQueue } = this.#parts;
    if (answers.refusedWithoutLeader(call)) return;
    const permission = answers.callPermission(call, (caller) => answers.guard.root(caller));
    if (permission === undefined) return;
    const stream = new SnapshotStream(call, this.#parts, permission);
    call.state = stream;
    taskQueue.wake(stream);
  }

  drained(call: Call): void {
    if (call.state instanceof SnapshotStream) this.#parts.taskQueue.wake(call.state);
  }

  canceled(call: Call): void {
    if (!(call.state instanceof SnapshotStream)) return;
    this.#parts.taskQueue.remove(call.state);
    call.state.close();
  }
}

class SnapshotStream implements BackgroundTask {
  readonly usage: Usage | undefined;
  readonly #call: Call;
  readonly #parts: SnapshotParts;
  readonly #permission: CallPermission;
  readonly #version: string;
  readonly #sum = sha256();
  readonly #message = new Writer(blobBytes + fieldsBytesMax);
  #dump: DatabaseDump | undefined;
  #totalBytes = 0;
  #beganMs = 0;
  /** Negative until the database is planned. */
  #remaining = -1;

  constructor(call: Call, parts: SnapshotParts, permission: CallPermission) {
    this.#call = call;
    this.usage = call.usage;
    this.#parts = parts;
    this.#permission = permission;
    this.#version = parts.storageVersion();
  }

  close(): void {
    this.#dump?.close();
  }

  /** Plans one slice, or sends one piece of the database. */
  step(): number {
    if (this.#call.ended || !this.#call.writable) return Number.POSITIVE_INFINITY; // `drained` wakes it.
    const { refusal } = this.#permission;
    if (refusal !== undefined) {
      this.close();
      refuse(this.#call, refusal);
      return Number.POSITIVE_INFINITY;
    }
    const dump = this.#dump ?? this.#beginDump();
    if (dump === undefined) return retryMs;
    if (this.#remaining < 0) {
      if (dump.plan(planBytes)) this.#begin(dump.sizeBytes);
      return 0;
    }
    const piece = dump.next(pieceBytes);
    if (piece === undefined) {
      dump.close();
      this.#finish();
      return Number.POSITIVE_INFINITY;
    }
    this.#sum.update(piece);
    for (let at = 0; at < piece.length; at += blobBytes) {
      const blob = piece.subarray(at, at + blobBytes);
      this.#remaining -= blob.length;
      this.#send(blob);
    }
    return 0;
  }

  #beginDump(): DatabaseDump | undefined {
    this.#dump = this.#parts.beginDump();
    this.#dump?.whenLost(() => this.#lost());
    return this.#dump;
  }

  /** The rest of the database can no longer be read. The client may call again. */
  #lost(): void {
    this.#parts.taskQueue.remove(this);
    this.close();
    this.#parts.log.warn('gave up a database snapshot whose client is slow, for the disk space that it held back', {
      ...this.#fields(),
      'remaining-bytes': Math.max(0, this.#remaining),
    });
    refuse(this.#call, 'snapshotLost');
  }

  #begin(sizeBytes: number): void {
    this.#totalBytes = this.#remaining = sizeBytes;
    this.#beganMs = this.#parts.nowMs();
    this.#parts.log.info('sending database snapshot to client', this.#fields());
  }

  #finish(): void {
    const { log, nowMs } = this.#parts;
    const digest = this.#sum.digest();
    const sizes = { 'total-bytes': this.#totalBytes, 'checksum-size': digest.length };
    log.info('sending database sha256 checksum to client', sizes);
    this.#send(digest);
    this.#call.end();
    const took = printDuration(nowMs() - this.#beganMs);
    log.info('successfully sent database snapshot to client', { ...this.#fields(), took });
  }

  #fields() {
    const size = printBytes(this.#totalBytes);
    return { 'total-bytes': this.#totalBytes, size, 'storage-version': this.#version };
  }

  #send(blob: Bytes): void {
    const message = this.#message;
    message.reset();
    message.int64Field(remainingTag, this.#remaining);
    message.bytesField(blobTag, blob, 0, blob.length);
    message.stringField(versionTag, this.#version);
    this.#call.send(message.bytes, 0, message.at);
  }
}
