/** Receives a posted snapshot: a message, then a database that is streamed to disk with backpressure. */

import { performance } from 'node:perf_hooks';
import type { Bytes } from '../../base/bytes.js';
import { idToHex, noMember } from '../../base/ids.js';
import type { PeerCount } from '../../base/metrics/counters.js';
import { printBytes, printDuration } from '../../base/text/go-text.js';
import { checksum } from '../../disk/checksum.js';
import type { DatabaseReceiver } from '../../disk/storage.js';
import type { Exchange, Receiver } from '../../http/exchange.js';
import { errorResponse } from '../../http/message.js';
import type { PostedDatabase } from '../../member/snapshot/incoming-snapshots.js';
import { describeMessageType } from '../../raft/describe.js';
import type { StreamError } from '../../wire/peer/message-stream.js';
import { SnapshotPostReader } from '../../wire/peer/snapshot-post.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import type { Http1Exchange } from '../http1/exchange.js';
import { checksumTrailer, type PeerDeps, type SnapshotStore } from './peer-deps.js';
import { fileEndpoints, tokenHeader } from './snapshot-files.js';

const unexpectedEof = 'unexpected EOF';
const errorTexts: Readonly<Record<StreamError, string>> = {
  tooLarge: 'rafthttp: error limit exceeded',
  malformed: 'proto: cannot parse invalid wire-format data',
};

export interface SnapshotExchange
  extends Exchange,
    Pick<Http1Exchange, 'trailers' | 'isPaused' | 'isReceived' | 'failRequest' | 'retireConnection'> {
  readonly socket: { readonly destroyed: boolean };
}

export interface ReceiverDeps extends Pick<PeerDeps, 'memberId' | 'log' | 'counters'> {
  readonly store: SnapshotStore;
  /** Passes the message to the member, or returns why it was rejected. */
  process(message: Message): string | undefined;
}

export interface ReceiverListener {
  started(database: PostedDatabase): void;
  received(): void;
  stored(): void;
  /** Called when the transfer ends, before the response is sent. */
  ended(error?: string): void;
  /** Called once a snapshot from etcd has been passed to Raft. The listener decides when to call `respond`. */
  onEtcdSnapshot(databaseBytes: number, respond: () => void): void;
}

export class SnapshotReceiver implements Receiver {
  readonly #deps: ReceiverDeps;
  readonly #exchange: SnapshotExchange;
  readonly #listener: ReceiverListener;
  readonly #reader = new SnapshotPostReader();
  readonly #startedMs = performance.now();
  #databaseReceiver: DatabaseReceiver | undefined;
  #checksum = 0;
  #databaseBytes = 0;
  #writing = false;
  /** The entire body has arrived. */
  #isComplete = false;
  /** Why the body ended early. */
  #truncationReason: string | undefined;
  #isDiscarded = false;
  #isDone = false;

  constructor(deps: ReceiverDeps, exchange: SnapshotExchange, listener: ReceiverListener) {
    this.#deps = deps;
    this.#exchange = exchange;
    this.#listener = listener;
  }

  /**
   * Removes the partial file and drops the remaining input, but still responds with success. On an error, etcd would
   * consider this member down and reject membership changes.
   */
  discard(): void {
    this.#isDiscarded = true;
    this.#deps.log.info('discarding a snapshot, because its sender no longer leads', this.#logFields());
    if (!this.#writing) this.#removeFile();
  }

  #removeFile(): void {
    this.#databaseReceiver?.abort();
    this.#databaseReceiver = undefined;
  }

  data(bytes: Bytes, start: number, end: number): void {
    if (this.#isDone) return;
    this.#checksum = checksum(bytes, start, end, this.#checksum);
    const previousMessage = this.#reader.message;
    // Copy the bytes, because they are written to disk asynchronously.
    const piece = this.#reader.add(bytes.slice(start, end));
    const { error, message } = this.#reader;
    if (error !== undefined) return this.#failDecode(errorTexts[error]);
    if (message === undefined) return;
    if (previousMessage === undefined && !this.#start(message)) return;
    if (piece.length > 0 && !this.#isDiscarded) this.#write(piece);
  }

  /** Handles the Raft message that precedes the database. Returns false if it was rejected. */
  #start(message: Message): boolean {
    const { log, store } = this.#deps;
    const ids = this.#logFields();
    this.#counters.receivedBytes += this.#reader.messageBytes;
    const { snapshot } = message;
    if (message.type !== messageType.snap || snapshot === undefined) {
      const fields = { ...ids, 'message-type': describeMessageType(message.type) };
      log.warn('unexpected Raft message type', fields);
      this.#reject(400, 'wrong raft message type');
      return false;
    }
    log.info('receiving database snapshot', {
      ...ids,
      'incoming-snapshot-index': snapshot.metadata.index,
      'incoming-snapshot-message-size-bytes': this.#reader.messageBytes,
      'incoming-snapshot-message-size': printBytes(this.#reader.messageBytes),
    });
    this.#counters.snapshotsReceiving++;
    const { path, headers } = this.#exchange.head;
    const transfer = path === fileEndpoints.records ? (headers[tokenHeader] ?? '') : undefined;
    this.#databaseReceiver = store.receiveDatabase(snapshot.metadata.index, transfer);
    this.#listener.started({ term: message.term, index: snapshot.metadata.index, usesFiles: transfer !== undefined });
    return true;
  }

  #write(piece: Bytes): void {
    this.#databaseBytes += piece.length;
    this.#writing = true;
    this.#exchange.pause();
    this.#databaseReceiver?.write(piece, (error) => {
      this.#writing = false;
      if (this.#isDiscarded && error === undefined) this.#removeFile();
      if (error !== undefined) this.#failSave(error);
      else if (this.#isComplete) this.#finish();
      else if (this.#truncationReason !== undefined) this.#abort(this.#truncationReason);
      else if (!this.#isDone) this.#exchange.resume();
    });
  }

  /** Called at the end of the body. A write may be pending, because `pause` does not hold back received data. */
  received(): void {
    if (this.#isDone) return;
    if (this.#reader.message === undefined)
      return this.#failDecode(this.#reader.hasPartialInput ? unexpectedEof : 'EOF');
    this.#isComplete = true;
    this.#listener.received();
    if (!this.#writing) this.#finish();
  }

  #finish(): void {
    const { message } = this.#reader;
    if (message === undefined) return;
    const expected = this.#exchange.trailers[checksumTrailer.toLowerCase()];
    if (expected !== undefined && expected !== this.#checksum.toString(16)) {
      return this.#abort('the snapshot does not match the checksum sent with it');
    }
    this.#isDone = true;
    if (this.#isDiscarded) {
      this.#counters.snapshotsReceiving--;
      this.#listener.ended();
      return this.#respondSuccess();
    }
    this.#databaseReceiver?.finish((error) => {
      if (error !== undefined) this.#failSave(error);
      else this.#onSaved(message);
    });
  }

  #onSaved(message: Message): void {
    const tookMs = performance.now() - this.#startedMs;
    const bytes = this.#databaseBytes;
    const counters = this.#counters;
    counters.receivedBytes += bytes;
    counters.snapshotsReceiving--;
    this.#deps.log.info('received and saved database snapshot', {
      ...this.#logFields(),
      'incoming-snapshot-index': message.snapshot?.metadata.index,
      'incoming-snapshot-size-bytes': bytes,
      'incoming-snapshot-size': printBytes(bytes),
      'download-took': printDuration(tookMs),
    });
    this.#listener.stored();
    const error = this.#deps.process(message);
    if (error !== undefined) {
      this.#deps.log.warn('failed to process Raft message', { ...this.#logFields(), error });
      counters.snapshotRecvErrors++;
      this.#listener.ended(error);
      return this.#exchange.respond(errorResponse(500, `failed to process raft message (${error})`));
    }
    this.#listener.ended();
    // Quorate always announces a checksum trailer, so a sender without one is etcd.
    if (this.#exchange.head.headers.trailer === undefined)
      this.#listener.onEtcdSnapshot(bytes, () => this.#respondSuccess());
    else this.#respondSuccess();
    counters.snapshotsReceived++;
    counters.snapshotReceiveSeconds.observe(tookMs / 1000);
  }

  #respondSuccess(): void {
    this.#exchange.begin(204, {});
    this.#exchange.end();
  }

  /** The connection was lost before the entire body arrived. */
  canceled(): void {
    this.bodyFailed(unexpectedEof);
  }

  bodyFailed(reason: string): void {
    if (this.#isDone || this.#isComplete) return;
    if (this.#reader.message === undefined) return this.#failDecode(reason);
    this.#truncationReason = reason;
    if (!this.#writing) this.#abort(reason);
  }

  #abort(reason: string): void {
    this.#removeFile();
    this.#failSave(reason);
  }

  #failDecode(error: string): void {
    const { log, memberId, counters } = this.#deps;
    const from = { 'local-member-id': idToHex(memberId), 'remote-snapshot-sender-id': idToHex(noMember) };
    log.warn('failed to decode Raft message', { ...from, error });
    counters.countReceiveFailure(this.#exchange.head.peer ?? '');
    counters.of(idToHex(noMember)).snapshotRecvErrors++;
    this.#reject(400, `failed to decode raft message (${error})`);
  }

  #failSave(error: string): void {
    const index = this.#reader.message?.snapshot?.metadata.index;
    const fields = { ...this.#logFields(), 'incoming-snapshot-index': index, error };
    this.#deps.log.warn('failed to save incoming database snapshot', fields);
    this.#counters.snapshotsReceiving--;
    this.#counters.snapshotRecvErrors++;
    this.#reject(500, `failed to save KV snapshot (${error})`);
  }

  /** Rejects the post and then closes the connection, because the rest of the body may be gigabytes. */
  #reject(status: number, reason: string): void {
    this.#isDone = true;
    this.#listener.ended(reason);
    this.#exchange.respond(errorResponse(status, reason, { Connection: 'close' }));
  }

  get #counters(): PeerCount {
    return this.#deps.counters.of(idToHex(this.#reader.message?.from ?? noMember));
  }

  #logFields() {
    return {
      'local-member-id': idToHex(this.#deps.memberId),
      'remote-snapshot-sender-id': idToHex(this.#reader.message?.from ?? noMember),
    };
  }
}
