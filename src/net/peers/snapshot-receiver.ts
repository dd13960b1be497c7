/**
 * Receives a posted snapshot: a message, then a database that is written to disk as it arrives, no faster than the disk
 * allows.
 */

import { performance } from 'node:perf_hooks';
import type { Bytes } from '../../base/bytes.js';
import type { PeerCount } from '../../base/counters.js';
import { printBytes, printDuration } from '../../base/go-text.js';
import { idToHex, noMember } from '../../base/ids.js';
import { checksum } from '../../disk/checksum.js';
import type { DatabaseIntake } from '../../disk/storage.js';
import type { Exchange, Receiver } from '../../http/exchange.js';
import { errorResponse } from '../../http/message.js';
import type { PostedDatabase } from '../../member/snapshot/incoming-snapshots.js';
import { describeMessageType } from '../../raft/describe.js';
import type { StreamFault } from '../../wire/peer/message-stream.js';
import { SnapshotPostReader } from '../../wire/peer/snapshot-post.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import type { Http1Exchange } from '../http1/exchange.js';
import { checksumTrailer, type PeerSetup, type SnapshotStore } from './peer-setup.js';
import { filePaths, tokenHeader } from './snapshot-files.js';

const cutShort = 'unexpected EOF';
const faults: Readonly<Record<StreamFault, string>> = {
  tooLarge: 'rafthttp: error limit exceeded',
  malformed: 'proto: cannot parse invalid wire-format data',
};

export interface SnapshotExchange
  extends Exchange,
    Pick<Http1Exchange, 'trailers' | 'isPaused' | 'isReceived' | 'breakOff' | 'retireConnection'> {
  readonly socket: { readonly destroyed: boolean };
}

export interface ReceiverSetup extends Pick<PeerSetup, 'memberId' | 'log' | 'counters'> {
  readonly store: SnapshotStore;
  /** Passes the message to the member, or returns the reason why not. */
  process(message: Message): string | undefined;
}

export interface ReceiverListener {
  began(database: PostedDatabase): void;
  received(): void;
  stored(): void;
  /** Called before the response. */
  ended(error?: string): void;
  /** Raft has the snapshot, and it is from etcd. `answer` sends the response. */
  cameFromEtcd(databaseBytes: number, answer: () => void): void;
}

export class SnapshotReceiver implements Receiver {
  readonly #setup: ReceiverSetup;
  readonly #exchange: SnapshotExchange;
  readonly #listener: ReceiverListener;
  readonly #reader = new SnapshotPostReader();
  readonly #beganMs = performance.now();
  #intake: DatabaseIntake | undefined;
  #checksum = 0;
  #databaseBytes = 0;
  #writing = false;
  /** The whole body has arrived. */
  #whole = false;
  /** Why the body ended early. */
  #cut: string | undefined;
  #isDiscarded = false;
  #over = false;

  constructor(setup: ReceiverSetup, exchange: SnapshotExchange, listener: ReceiverListener) {
    this.#setup = setup;
    this.#exchange = exchange;
    this.#listener = listener;
  }

  /**
   * Removes the partial file, and ignores the rest. The sender sees a snapshot that raft has ignored, because etcd would
   * take a refusal to mean that this member is down, and then refuse changes of membership.
   */
  discard(): void {
    this.#isDiscarded = true;
    this.#setup.log.info('discarding a snapshot, because its sender no longer leads', this.#ids());
    if (!this.#writing) this.#removeFile();
  }

  #removeFile(): void {
    this.#intake?.abort();
    this.#intake = undefined;
  }

  data(bytes: Bytes, start: number, end: number): void {
    if (this.#over) return;
    this.#checksum = checksum(bytes, start, end, this.#checksum);
    const before = this.#reader.message;
    // Copy the bytes, because they are written to disk asynchronously.
    const piece = this.#reader.add(bytes.slice(start, end));
    const { fault, message } = this.#reader;
    if (fault !== undefined) return this.#undecoded(faults[fault]);
    if (message === undefined) return;
    if (before === undefined && !this.#began(message)) return;
    if (piece.length > 0 && !this.#isDiscarded) this.#write(piece);
  }

  /** Handles the message before the database. Returns false if it was refused. */
  #began(message: Message): boolean {
    const { log, store } = this.#setup;
    const ids = this.#ids();
    this.#count.receivedBytes += this.#reader.messageBytes;
    const { snapshot } = message;
    if (message.type !== messageType.snap || snapshot === undefined) {
      const named = { ...ids, 'message-type': describeMessageType(message.type) };
      log.warn('unexpected Raft message type', named);
      this.#refuse(400, 'wrong raft message type');
      return false;
    }
    log.info('receiving database snapshot', {
      ...ids,
      'incoming-snapshot-index': snapshot.metadata.index,
      'incoming-snapshot-message-size-bytes': this.#reader.messageBytes,
      'incoming-snapshot-message-size': printBytes(this.#reader.messageBytes),
    });
    this.#count.snapshotsReceiving++;
    const { path, headers } = this.#exchange.head;
    const transfer = path === filePaths.records ? (headers[tokenHeader] ?? '') : undefined;
    this.#intake = store.receiveDatabase(snapshot.metadata.index, transfer);
    this.#listener.began({ term: message.term, index: snapshot.metadata.index, usesFiles: transfer !== undefined });
    return true;
  }

  #write(piece: Bytes): void {
    this.#databaseBytes += piece.length;
    this.#writing = true;
    this.#exchange.pause();
    this.#intake?.write(piece, (failed) => {
      this.#writing = false;
      if (this.#isDiscarded && failed === undefined) this.#removeFile();
      if (failed !== undefined) this.#unsaved(failed);
      else if (this.#whole) this.#finish();
      else if (this.#cut !== undefined) this.#abort(this.#cut);
      else if (!this.#over) this.#exchange.resume();
    });
  }

  /**
   * Called at the end of the body. The last piece may still be being written, because `pause` does not hold back data
   * already received.
   */
  received(): void {
    if (this.#over) return;
    if (this.#reader.message === undefined) return this.#undecoded(this.#reader.midway ? cutShort : 'EOF');
    this.#whole = true;
    this.#listener.received();
    if (!this.#writing) this.#finish();
  }

  #finish(): void {
    const { message } = this.#reader;
    if (message === undefined) return;
    const given = this.#exchange.trailers[checksumTrailer.toLowerCase()];
    if (given !== undefined && given !== this.#checksum.toString(16)) {
      return this.#abort('the snapshot does not match the checksum sent with it');
    }
    this.#over = true;
    if (this.#isDiscarded) {
      this.#count.snapshotsReceiving--;
      this.#listener.ended();
      return this.#confirm();
    }
    this.#intake?.finish((failed) => {
      if (failed !== undefined) this.#unsaved(failed);
      else this.#saved(message);
    });
  }

  #saved(message: Message): void {
    const tookMs = performance.now() - this.#beganMs;
    const bytes = this.#databaseBytes;
    const count = this.#count;
    count.receivedBytes += bytes;
    count.snapshotsReceiving--;
    this.#setup.log.info('received and saved database snapshot', {
      ...this.#ids(),
      'incoming-snapshot-index': message.snapshot?.metadata.index,
      'incoming-snapshot-size-bytes': bytes,
      'incoming-snapshot-size': printBytes(bytes),
      'download-took': printDuration(tookMs),
    });
    this.#listener.stored();
    const refused = this.#setup.process(message);
    if (refused !== undefined) {
      this.#setup.log.warn('failed to process Raft message', { ...this.#ids(), error: refused });
      count.snapshotsUnreceived++;
      this.#listener.ended(refused);
      return this.#exchange.answer(errorResponse(500, `failed to process raft message (${refused})`));
    }
    this.#listener.ended();
    // Every version of Quorate announces a checksum.
    if (this.#exchange.head.headers.trailer === undefined) this.#listener.cameFromEtcd(bytes, () => this.#confirm());
    else this.#confirm();
    count.snapshotsReceived++;
    count.snapshotReceiveSeconds.observe(tookMs / 1000);
  }

  #confirm(): void {
    this.#exchange.begin(204, {});
    this.#exchange.end();
  }

  /** The connection was lost before the whole body arrived. */
  gone(): void {
    this.brokenOff(cutShort);
  }

  brokenOff(reason: string): void {
    if (this.#over || this.#whole) return;
    if (this.#reader.message === undefined) return this.#undecoded(reason);
    this.#cut = reason;
    if (!this.#writing) this.#abort(reason);
  }

  #abort(reason: string): void {
    this.#removeFile();
    this.#unsaved(reason);
  }

  #undecoded(error: string): void {
    const { log, memberId, counters } = this.#setup;
    const from = { 'local-member-id': idToHex(memberId), 'remote-snapshot-sender-id': idToHex(noMember) };
    log.warn('failed to decode Raft message', { ...from, error });
    counters.failedReceive(this.#exchange.head.peer ?? '');
    counters.of(idToHex(noMember)).snapshotsUnreceived++;
    this.#refuse(400, `failed to decode raft message (${error})`);
  }

  #unsaved(error: string): void {
    const index = this.#reader.message?.snapshot?.metadata.index;
    const fields = { ...this.#ids(), 'incoming-snapshot-index': index, error };
    this.#setup.log.warn('failed to save incoming database snapshot', fields);
    this.#count.snapshotsReceiving--;
    this.#count.snapshotsUnreceived++;
    this.#refuse(500, `failed to save KV snapshot (${error})`);
  }

  /** Refuses the post and then closes the connection, because the rest of the body may be gigabytes. */
  #refuse(status: number, why: string): void {
    this.#over = true;
    this.#listener.ended(why);
    this.#exchange.answer(errorResponse(status, why, { Connection: 'close' }));
  }

  get #count(): PeerCount {
    return this.#setup.counters.of(idToHex(this.#reader.message?.from ?? noMember));
  }

  #ids() {
    return {
      'local-member-id': idToHex(this.#setup.memberId),
      'remote-snapshot-sender-id': idToHex(this.#reader.message?.from ?? noMember),
    };
  }
}
