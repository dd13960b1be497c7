/**
 * Posts a snapshot message to a peer, followed by the database. The database is produced piece by piece, as fast as the
 * peer takes it, while writes continue.
 */
import type { ClientRequest } from 'node:http';
import { performance } from 'node:perf_hooks';
import { text } from '../../base/bytes.js';
import { printBytes } from '../../base/go-text.js';
import { idToHex } from '../../base/ids.js';
import { checksum } from '../../disk/checksum.js';
import type { DatabaseDump } from '../../member/snapshot/database-dump.js';
import { MessageEncoder } from '../../wire/peer/message-stream.js';
import { Writer } from '../../wire/proto/writer.js';
import type { Message } from '../../wire/raftpb/types.js';
import { dialErrorText } from '../tls/tls-errors.js';
import { gather, headerOf, type PeerHttp } from './peer-http.js';
import { checksumTrailer, type PeerSetup, requestHeaders } from './peer-setup.js';
import type { PeerStatus } from './peer-status.js';
import type { PeerAddress, UrlPicker } from './peer-url.js';
import { postRefusal } from './refusals.js';

/** Size of one slice of the work and of one write. */
const pieceBytes = 256 * 1024;
/**
 * Timeout for a peer that takes nothing. Once it has everything, it gets `savingMs` to answer, because it may have to
 * sync and check gigabytes first.
 */
const stalledMs = 60_000;
const savingMs = 10 * 60_000;
const answerBytesMax = 64 * 1024;

export class SnapshotSender {
  readonly #setup: PeerSetup;
  readonly #status: PeerStatus;
  readonly #picker: UrlPicker;
  readonly #http: PeerHttp;
  readonly #sending = new Set<Sending>();

  constructor(setup: PeerSetup, status: PeerStatus, picker: UrlPicker, http: PeerHttp) {
    this.#setup = setup;
    this.#status = status;
    this.#picker = picker;
    this.#http = http;
  }

  /** Closes `dump` at the end, and calls `done` in a later turn. */
  send(message: Message, dump: DatabaseDump, done: (arrived: boolean) => void): void {
    const { count } = this.#status;
    const address = this.#picker.pick();
    const beganMs = performance.now();
    count.snapshotsSending++;
    const sending = new Sending(this.#setup, this.#status, message, dump, (failed) => {
      this.#sending.delete(sending);
      dump.close();
      count.snapshotsSending--;
      if (failed === undefined) this.#arrived(sending, (performance.now() - beganMs) / 1000);
      else this.#failed(sending, failed, address);
      done(failed === undefined);
      this.#setup.turn.begin();
    });
    this.#sending.add(sending);
    sending.begin(this.#http, address);
  }

  stop(): void {
    for (const sending of this.#sending) sending.end('stopped');
  }

  #arrived(sending: Sending, seconds: number): void {
    const { count } = this.#status;
    this.#status.activate();
    this.#setup.log.info('sent database snapshot', sending.fields());
    count.sentBytes += sending.totalBytes;
    count.snapshotsSent++;
    count.snapshotSendSeconds.observe(seconds);
  }

  #failed(sending: Sending, error: string, address: PeerAddress | undefined): void {
    const { count, id } = this.#status;
    this.#setup.log.warn('failed to send database snapshot', { ...sending.fields(), error });
    this.#picker.unreachable(address);
    this.#status.deactivate('sendMsgSnap', 'post', error);
    this.#setup.events.unreachable(id);
    count.sendFailures++;
    count.snapshotsUnsent++;
  }
}

class Sending {
  readonly #setup: PeerSetup;
  readonly #status: PeerStatus;
  readonly #message: Message;
  readonly #dump: DatabaseDump;
  readonly #over: (failed: string | undefined) => void;
  readonly #head = new Writer(64 * 1024);
  #request: ClientRequest | undefined;
  #planned = false;
  #checksum = 0;
  #ended = false;

  constructor(
    setup: PeerSetup,
    status: PeerStatus,
    message: Message,
    dump: DatabaseDump,
    over: (failed: string | undefined) => void,
  ) {
    this.#setup = setup;
    this.#status = status;
    this.#message = message;
    this.#dump = dump;
    this.#over = over;
    new MessageEncoder().write(this.#head, message);
  }

  /** 0 until the size is known. */
  get totalBytes(): number {
    return this.#planned ? this.#head.at + this.#dump.sizeBytes : 0;
  }

  fields() {
    return {
      'snapshot-index': this.#message.snapshot?.metadata.index,
      'remote-peer-id': idToHex(this.#status.id),
      bytes: this.totalBytes,
      size: printBytes(this.totalBytes),
    };
  }

  begin(http: PeerHttp, address: PeerAddress | undefined): void {
    this.#dump.whenLost(() => this.end('the snapshot was given up for the disk space that it held back'));
    if (address === undefined) return this.end('no URL of the peer is known');
    const plan = () => {
      if (this.#ended) return;
      this.#planned = this.#dump.plan(pieceBytes);
      if (this.#planned) this.#open(http, address);
      else setImmediate(plan);
    };
    setImmediate(plan);
  }

  #open(http: PeerHttp, address: PeerAddress): void {
    this.#setup.log.info('sending database snapshot', this.fields());
    const headers = {
      'Content-Type': 'application/octet-stream',
      Trailer: checksumTrailer,
      ...requestHeaders(this.#setup),
    };
    const request = http.open(address, { method: 'POST', path: '/raft/snapshot', headers }, (message) => {
      gather(message, answerBytesMax, (answer) => {
        if (!answer.ok) return this.end(answer.why);
        const { status, statusText, body } = answer;
        const clusterId = headerOf(answer.headers, 'x-etcd-cluster-id');
        const said = { url: `${address.url}/raft/snapshot`, status, statusText, clusterId, body: text(body) };
        this.end(postRefusal(this.#setup, this.#status.id, said));
      });
    });
    this.#request = request;
    request.on('error', (error) => this.end(dialErrorText(error)));
    request.setTimeout(stalledMs, () => this.end('i/o timeout'));
    request.on('drain', () => this.#pump(request));
    const head = this.#head.bytes.subarray(0, this.#head.at);
    this.#checksum = checksum(head, 0, head.length, 0);
    request.write(head);
    this.#pump(request);
  }

  /** Writes one piece per turn while the peer takes them. */
  #pump(request: ClientRequest): void {
    if (this.#ended || request.writableEnded) return;
    const piece = this.#dump.next(pieceBytes);
    if (piece === undefined) return this.#endBody(request);
    this.#checksum = checksum(piece, 0, piece.length, this.#checksum);
    if (request.write(piece)) setImmediate(() => this.#pump(request));
  }

  /** Ends the body. The longer timeout applies from here on. */
  #endBody(request: ClientRequest): void {
    request.addTrailers({ [checksumTrailer]: this.#checksum.toString(16) });
    request.end();
    request.setTimeout(savingMs);
  }

  /** Reports the end once, and in a later turn, so that `send` has returned by then. */
  end(failed: string | undefined): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#request?.destroy();
    setImmediate(this.#over, failed);
  }
}
